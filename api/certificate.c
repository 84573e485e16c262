/* SPDX-License-Identifier: Apache-2.0 */
#include "api/certificate.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/container.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"

enum { CERTIFICATE_LOOK_S = 3 };

struct certificate {
	struct reactor_source timer;
	struct service *service;
	struct certificate_ports ports;
	struct tls_files *files;
	struct tls_context *context; /* a reference */
	struct aside_work work;
	struct reactor_task done;
	bool is_looking; /* on the other thread */
	_Atomic int64_t expiry_s, crl_due_s;
};

static void certificate_renew(struct certificate *certificate)
{
	struct tls_context *former = certificate->context, *context = tls_files_context(certificate->files);
	connection_set_judge(certificate->ports.clients, context); /* compares it with the former one */
	connection_set_judge(certificate->ports.metrics, context);
	tls_context_unref(former);
	certificate->context = context;
	certificate->expiry_s = certificate->service->certificate_expiry_s = tls_context_expiry_s(context);
	certificate->crl_due_s = certificate->service->crl_due_s = tls_context_crl_due_s(context);
}

/* ---- looks ---- */

static void certificate_look(struct aside_work *work)
{
	struct certificate *certificate = CONTAINER_OF(work, struct certificate, work);
	tls_files_look(certificate->files);
}

static void certificate_looked(struct reactor_task *task)
{
	struct certificate *certificate = CONTAINER_OF(task, struct certificate, done);
	certificate->is_looking = false;
	certificate_renew(certificate);
}

static void certificate_is_due(struct reactor_source *source, uint32_t events)
{
	struct certificate *certificate = (struct certificate *)source;
	uint64_t expirations;
	if (read(source->fd, &expirations, sizeof expirations) < 0 || certificate->is_looking)
		return;
	certificate->work = (struct aside_work){.run = certificate_look, .then = &certificate->done};
	certificate->done.run = certificate_looked;
	certificate->is_looking = aside_begin(certificate->service->aside, &certificate->work) == ERR_OK;
}

/* ---- life ---- */

static enum err certificate_begin(struct certificate *certificate)
{
	const struct itimerspec every = {.it_interval.tv_sec = CERTIFICATE_LOOK_S,
	                                 .it_value.tv_sec = CERTIFICATE_LOOK_S};
	certificate->timer = (struct reactor_source){.fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK),
	                                             .ready = certificate_is_due};
	if (certificate->timer.fd < 0 || timerfd_settime(certificate->timer.fd, 0, &every, NULL) != 0) {
		log_error("api_timer_failed", "reason=\"%s\"", strerror(errno));
		return ERR_LIMIT;
	}
	return reactor_add(certificate->service->reactor, &certificate->timer, EPOLLIN);
}

enum err certificate_open(struct service *service, const struct certificate_ports *ports,
                          const struct api_options *options, struct certificate **ret_certificate)
{
	struct tls_files *files;
	enum err err = tls_files_open(options->tls, "clients", &files);
	if (err != ERR_OK)
		return err;
	tls_files_follow(files, options->peer_certificate);
	if (options->published != NULL)
		tls_files_heed(files, options->published);
	struct certificate *certificate = memory_new(sizeof *certificate);
	certificate->service = service;
	certificate->ports = *ports;
	certificate->files = files;
	certificate_renew(certificate);
	err = certificate_begin(certificate);
	if (err != ERR_OK) {
		if (certificate->timer.fd >= 0)
			close(certificate->timer.fd);
		certificate_free(certificate);
		return err;
	}
	*ret_certificate = certificate;
	return ERR_OK;
}

void certificate_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	const struct tls_files_state files = tls_files_state(((struct certificate *)argument)->files, arena);
	replica_status_add_certificate(status, &files, arena);
}

const struct tls_context *certificate_context(const struct certificate *certificate)
{
	return certificate->context;
}

void certificate_close(struct certificate *certificate)
{
	reactor_remove(certificate->service->reactor, &certificate->timer);
	close(certificate->timer.fd);
}

void certificate_free(struct certificate *certificate)
{
	if (certificate == NULL)
		return;
	tls_context_unref(certificate->context);
	tls_files_close(certificate->files);
	free(certificate);
}

enum err certificate_metrics(void *argument, struct buffer *buffer)
{
	struct certificate *certificate = argument;
	const struct metric metrics[] = {
	    {"etcfs_client_certificate_expiry_timestamp_seconds", "gauge",
	     "When the certificate of the client port or one of its CAs expires, in seconds since 1970.",
	     (uint64_t)certificate->expiry_s},
	    {"etcfs_client_crl_due_timestamp_seconds", "gauge",
	     "When the list of revoked client certificates should be replaced, in seconds since 1970.",
	     (uint64_t)certificate->crl_due_s},
	};
	size_t count = sizeof metrics / sizeof *metrics;
	return metrics_write(metrics, certificate->crl_due_s != 0 ? count : count - 1, buffer);
}
