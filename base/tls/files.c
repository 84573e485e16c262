/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a certificate, which are replaced while they are in use. */
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/tls/private.h"

enum {
	/* Some tools replace certificate and key one after the other. */
	FILES_PATIENCE_S = 60,
	FILES_HOUR_S = 3600,
	FILES_DAY_S = 24 * 3600,
	FILES_WARN_S = 30 * FILES_DAY_S,
};

struct tls_files {
	const struct tls_options *options;
	const char *refusers;
	struct tls_files *peers;         /* has the hosts that are required: this one itself, or another one */
	struct tls_published *published; /* may be NULL */
	atomic_uint renewals;
	pthread_mutex_t mutex; /* protects the next three; a leaf */
	struct tls_context *context;
	char *hosts;            /* see tls_files_require() */
	struct problem refusal; /* why the changed files are not used, once that was logged; else "" */
	/* Used by tls_files_look() alone: */
	struct problem seen;  /* why the files do not fit; "": they do */
	uint64_t complain_ns; /* when to log that */
	uint64_t warn_ns; /* when to warn of the expiry again; by the steady clock, because the other one may be set */
	uint64_t crl_warn_ns; /* and of an old list of revoked certificates */
};

/* ---- warnings ---- */

static int64_t files_left_s(const struct tls_context *context)
{
	return tls_context_expiry_s(context) - clock_wall_ns() / (int64_t)CLOCK_NS_PER_S;
}

/* "the certificate", or "the CA CN=..." */
static const char *files_expiring(const struct chain_expiry *expiry, struct arena *arena)
{
	char names[TLS_NAMES_BYTES_MAX];
	if (expiry->ca == NULL)
		return "the certificate";
	names_describe(expiry->ca, names);
	return arena_format(arena, "the CA %s", names);
}

static const char *files_remedy(const struct chain_expiry *expiry)
{
	return expiry->ca == NULL ? "replace the file and its key"
	                          : "switch to a new CA as described in docs/certificates.md; renewing "
	                            "certificates with this CA will not help";
}

static void files_warn(struct tls_files *files)
{
	AUTO_ARENA struct arena arena = {0};
	const struct chain_expiry *expiry = tls_context_chain_expiry(files->context);
	int64_t left_s = files_left_s(files->context);
	if (left_s > FILES_WARN_S || clock_steady_ns() < files->warn_ns)
		return;
	files->warn_ns = clock_steady_ns() + FILES_DAY_S * CLOCK_NS_PER_S;
	if (left_s > 0)
		log_warn("certificate_expires", "file=%s days=%" PRId64 " what=\"%s\" remedy=\"%s\"", expiry->file,
		         left_s / FILES_DAY_S, files_expiring(expiry, &arena), files_remedy(expiry));
	else
		log_error("certificate_expired",
		          "file=%s what=\"%s\" consequence=\"%s refuse this node\" remedy=\"%s\"", expiry->file,
		          files_expiring(expiry, &arena), files->refusers, files_remedy(expiry));
}

/* Tools that issue certificates for a day renew them when a third of their life is left: no cause for alarm. */
static bool files_expire_soon(const struct tls_context *context)
{
	const struct chain_expiry *expiry = tls_context_chain_expiry(context);
	X509 *certificate = SSL_CTX_get0_certificate(tls_context_ssl(context));
	int64_t left_s = files_left_s(context),
	        life_s = expiry->end_s - chain_seconds(X509_get0_notBefore(certificate));
	return left_s <= FILES_WARN_S && (expiry->ca != NULL || left_s <= life_s / 4);
}

static const char *files_expiry_warning(const struct tls_context *context, struct arena *arena)
{
	const struct chain_expiry *expiry = tls_context_chain_expiry(context);
	int64_t left_s = files_left_s(context), hours = left_s / FILES_HOUR_S;
	const char *when = hours >= 48 ? arena_format(arena, "expires in %" PRId64 " days", left_s / FILES_DAY_S)
	                               : arena_format(arena, "expires within %" PRId64 " h", hours + 1);
	return arena_format(arena, "%s: %s %s; %s", expiry->file, files_expiring(expiry, arena),
	                    left_s > 0 ? when : "has expired", files_remedy(expiry));
}

static const char *files_hosts(struct tls_files *files, struct arena *arena)
{
	pthread_mutex_lock(&files->peers->mutex);
	const char *hosts = arena_dup_string(arena, bytes_of_string(files->peers->hosts));
	pthread_mutex_unlock(&files->peers->mutex);
	return hosts;
}

static const char *files_add_line(const char *lines, const char *line, struct arena *arena)
{
	return arena_format(arena, "%s%s%s", lines != NULL ? lines : "", lines != NULL ? "\n" : "", line);
}

struct tls_files_state tls_files_state(struct tls_files *files, struct arena *arena)
{
	struct tls_context *context = tls_files_context(files);
	int64_t crl_due_s = tls_context_crl_due_s(context);
	struct tls_files_state state = {.expiry_s = tls_context_expiry_s(context),
	                                .expires_soon = files_expire_soon(context),
	                                .crl_is_overdue =
	                                    crl_due_s != 0 && crl_due_s <= clock_wall_ns() / (int64_t)CLOCK_NS_PER_S};
	struct problem problem;
	state.warnings = state.expires_soon ? files_expiry_warning(context, arena) : NULL;
	state.is_unfit = tls_context_check_hosts(context, files_hosts(files, arena), &problem) != ERR_OK;
	if (state.is_unfit)
		state.warnings = files_add_line(state.warnings, problem.text, arena);
	tls_context_unref(context);
	pthread_mutex_lock(&files->mutex);
	problem = files->refusal;
	pthread_mutex_unlock(&files->mutex);
	if (problem.text[0] == '\0')
		return state;
	state.is_unfit = true;
	state.warnings = files_add_line(
	    state.warnings, arena_format(arena, "%s; the previous files remain in use", problem.text), arena);
	return state;
}

static void files_warn_crl(struct tls_files *files)
{
	int64_t now_s = clock_wall_ns() / (int64_t)CLOCK_NS_PER_S, due_s = tls_context_crl_due_s(files->context);
	if (due_s == 0 || due_s > now_s || clock_steady_ns() < files->crl_warn_ns)
		return;
	files->crl_warn_ns = clock_steady_ns() + FILES_HOUR_S * CLOCK_NS_PER_S;
	log_warn("crl_outdated",
	         "file=%s consequence=\"the list still applies, but certificates revoked after it was issued are "
	         "accepted\" remedy=\"replace the file with a newer list\"",
	         files->options->crl_file);
}

static void files_set_refusal(struct tls_files *files, const struct problem *problem)
{
	pthread_mutex_lock(&files->mutex);
	files->refusal = *problem;
	pthread_mutex_unlock(&files->mutex);
}

static void files_complain(struct tls_files *files, const struct problem *problem, uint64_t patience_s)
{
	uint64_t now_ns = clock_steady_ns();
	if (strcmp(files->seen.text, problem->text) != 0)
		files->complain_ns = now_ns + patience_s * CLOCK_NS_PER_S;
	files->seen = *problem;
	if (now_ns < files->complain_ns)
		return;
	files->complain_ns = now_ns + FILES_HOUR_S * CLOCK_NS_PER_S;
	files_set_refusal(files, problem);
	log_warn("certificate_kept", "reason=\"%s\" consequence=\"the previous files remain in use\"", problem->text);
}

/* ---- looks ---- */

static void files_use(struct tls_files *files, struct tls_context *context)
{
	if (files->published != NULL)
		published_apply(files->published, context);
	pthread_mutex_lock(&files->mutex);
	struct tls_context *former = files->context;
	files->context = context;
	pthread_mutex_unlock(&files->mutex);
	tls_context_unref(former);
	atomic_fetch_add(&files->renewals, 1);
}

/* Open connections would hide the mistake until the next restart. */
static bool files_would_lose_host(struct tls_files *files, const struct tls_context *context, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const char *hosts = files_hosts(files, &arena);
	return tls_context_check_hosts(files->context, hosts, problem) == ERR_OK &&
	       tls_context_check_hosts(context, hosts, problem) != ERR_OK;
}

/* NULL: the changed files cannot be used. */
static struct tls_context *files_read(struct tls_files *files)
{
	struct tls_context *context;
	struct problem problem;
	if (tls_context_new(files->options, &context, &problem) != ERR_OK) {
		files_complain(files, &problem, FILES_PATIENCE_S);
		return NULL;
	}
	if (!files_would_lose_host(files, context, &problem))
		return context;
	files_complain(files, &problem, 0);
	tls_context_unref(context);
	return NULL;
}

bool tls_files_look(struct tls_files *files)
{
	bool is_current = tls_context_is_current(files->context);
	bool lacks_lists = files->published != NULL &&
	                   published_generation(files->published) != tls_context_generation(files->context);
	struct tls_context *context = is_current && !lacks_lists ? NULL : files_read(files);
	if (context != NULL || lacks_lists) /* unusable files must not block a revocation */
		files_use(files, context != NULL ? context : tls_context_fork(files->context));
	if (context != NULL && !is_current) {
		files->warn_ns = files->crl_warn_ns = 0;
		log_info("certificate_replaced", "file=%s", files->options->cert_file);
	}
	if (is_current || context != NULL) {
		files->seen.text[0] = '\0';
		files_set_refusal(files, &files->seen);
	}
	files_warn(files);
	files_warn_crl(files);
	return context != NULL || lacks_lists;
}

void tls_files_heed(struct tls_files *files, struct tls_published *published)
{
	files->published = published;
	published_add_user(published, files);
	published_apply(published, files->context);
}

unsigned tls_files_renewals(struct tls_files *files)
{
	return atomic_load(&files->renewals);
}

void tls_files_require(struct tls_files *files, const char *hosts)
{
	char *copy = memory_dup_string(hosts);
	struct tls_context *context = tls_files_context(files);
	struct problem problem;
	pthread_mutex_lock(&files->mutex);
	char *former = files->hosts;
	files->hosts = copy;
	pthread_mutex_unlock(&files->mutex);
	if (tls_context_check_hosts(context, hosts, &problem) != ERR_OK)
		log_warn("certificate_lacks_host", "reason=\"%s\"", problem.text);
	tls_context_unref(context);
	free(former);
}

void tls_files_follow(struct tls_files *files, struct tls_files *peers)
{
	if (peers != NULL && strcmp(files->options->cert_file, peers->options->cert_file) == 0)
		files->peers = peers;
}

struct tls_context *tls_files_context(struct tls_files *files)
{
	pthread_mutex_lock(&files->mutex);
	struct tls_context *context = tls_context_ref(files->context);
	pthread_mutex_unlock(&files->mutex);
	return context;
}

int64_t tls_files_expiry_s(struct tls_files *files)
{
	struct tls_context *context = tls_files_context(files);
	int64_t expiry_s = tls_context_expiry_s(context);
	tls_context_unref(context);
	return expiry_s;
}

/* ---- life ---- */

enum err tls_files_open(const struct tls_options *options, const char *refusers, struct tls_files **ret_files)
{
	struct tls_context *context;
	struct problem problem;
	enum err err = tls_context_new(options, &context, &problem);
	if (err != ERR_OK) {
		log_error("certificate_unusable", "reason=\"%s\"", problem.text);
		return err;
	}
	struct tls_files *files = memory_new(sizeof *files);
	*files = (struct tls_files){.options = options,
	                            .refusers = refusers,
	                            .peers = files,
	                            .context = context,
	                            .hosts = memory_dup_string("")};
	pthread_mutex_init(&files->mutex, NULL);
	files_warn(files);
	files_warn_crl(files);
	*ret_files = files;
	return ERR_OK;
}

void tls_files_close(struct tls_files *files)
{
	if (files == NULL)
		return;
	tls_context_unref(files->context);
	pthread_mutex_destroy(&files->mutex);
	free(files->hosts);
	free(files);
}
