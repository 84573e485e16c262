/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/audit/audit.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/idmap.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/wait.h"
#include "mountd/audit/journal.h"
#include "mountd/audit/line.h"
#include "mountd/audit/logfile.h"
#include "mountd/audit/users.h"

enum { AUDIT_TURN_BYTES = 64 << 10 }; /* of lines that are written together; a single one may be longer */

struct audit_refusal {
	STAILQ_ENTRY(audit_refusal) next;
	int64_t time_ns;
	enum caller_kind kind;
	uint32_t uid;
	struct login_user login;
	const char *deed; /* or the method of a call */
	bool is_call;     /* nothing was refused: see audit_called() */
	size_t name_size, size;
	uint8_t text[]; /* the caller's name, then a key, a method, or what the call changed */
};

struct audit {
	struct audit_options options;
	struct replica *replica;
	pthread_t thread;
	bool is_started;

	/* of the thread */
	uint64_t cluster;
	int fd; /* of the file; -1: not open */
	struct journal journal;
	int64_t revision; /* the last one that was written; -1: not known yet */
	struct users users;
	struct buffer lines;
	uint64_t said_ns; /* when the log last said that the file cannot be written; 0: it can */

	pthread_mutex_t lock; /* guards the members below */
	pthread_cond_t bell;
	bool has_work, reopens, stops;
	uint64_t retry_ns; /* not before; 0: at once */
	STAILQ_HEAD(, audit_refusal) refusals;
	size_t refusals_bytes;
	uint64_t refusals_lost;
};

static void audit_wake(struct audit *audit, bool *flag)
{
	pthread_mutex_lock(&audit->lock);
	*flag = true;
	pthread_cond_signal(&audit->bell);
	pthread_mutex_unlock(&audit->lock);
}

static void audit_changed(void *argument, const struct kv_change *change)
{
	struct audit *audit = argument;
	audit_wake(audit, &audit->has_work);
}

static void audit_replaced(void *argument, struct kv_view *before)
{
	struct audit *audit = argument;
	audit_wake(audit, &audit->has_work);
}

void audit_reopen(struct audit *audit)
{
	audit_wake(audit, &audit->reopens);
}

static void audit_keep(struct audit *audit, const struct caller *caller, const char *deed, bool is_call,
                       struct bytes what)
{
	size_t what_size = what.size < LIMIT_KEY_BYTES ? what.size : LIMIT_KEY_BYTES,
	       size = caller->name.size + what_size;
	struct audit_refusal *refusal = memory_new(sizeof *refusal + size);
	refusal->time_ns = clock_wall_ns();
	refusal->kind = caller->kind;
	refusal->uid = idmap_author(caller->uid);
	refusal->login = caller->login;
	refusal->deed = deed;
	refusal->is_call = is_call;
	refusal->name_size = caller->name.size;
	refusal->size = size;
	if (caller->name.size != 0)
		memcpy(refusal->text, caller->name.data, caller->name.size);
	if (what_size != 0)
		memcpy(refusal->text + caller->name.size, what.data, what_size);
	pthread_mutex_lock(&audit->lock);
	bool fits = audit->refusals_bytes + sizeof *refusal + size <= AUDIT_REFUSALS_BYTES_MAX;
	if (fits) {
		STAILQ_INSERT_TAIL(&audit->refusals, refusal, next);
		audit->refusals_bytes += sizeof *refusal + size;
	}
	audit->refusals_lost += !fits;
	audit->has_work = true;
	pthread_cond_signal(&audit->bell);
	pthread_mutex_unlock(&audit->lock);
	if (!fits)
		free(refusal);
}

void audit_refused(void *argument, const struct caller *caller, const char *deed, struct bytes what)
{
	audit_keep(argument, caller, deed, false, what);
}

void audit_called(void *argument, const struct caller *caller, const char *method, struct bytes what)
{
	audit_keep(argument, caller, method, true, what);
}

/* ---- lines ---- */

static bool audit_has_journal(const struct audit *audit)
{
	return audit->options.journal != NULL;
}

/* A stored uid is never looked up, because it may be somebody else's on this machine, or by now. */
static const char *audit_stored_name(const struct login_user *login, uint32_t uid, struct arena *arena)
{
	if (login->name[0] != '\0')
		return arena_format(arena, "%s", login->name);
	return arena_format(arena, "%" PRIu32, uid);
}

/* Only root acts for somebody else. */
static struct line_login audit_login(uint32_t uid, const struct login_user *login, struct arena *arena)
{
	if (uid != 0 || login->uid == 0)
		return (struct line_login){0};
	return (struct line_login){.name = audit_stored_name(login, login->uid, arena), .uid = login->uid};
}

static void audit_put(struct audit *audit, const struct line *line)
{
	if (audit_has_journal(audit))
		journal_write(line, &audit->lines);
	else
		line_write(line, &audit->lines);
}

static enum err audit_flush(struct audit *audit, int64_t revision)
{
	struct bytes lines = buffer_bytes(&audit->lines);
	enum err err = audit_has_journal(audit) ? journal_send(&audit->journal, lines, revision)
	                                        : logfile_append(audit->fd, lines);
	buffer_clear(&audit->lines);
	if (err == ERR_OK)
		audit->revision = revision;
	return err;
}

/* ---- changes ---- */

static const char *audit_member(struct kv_view *view, uint64_t id, struct arena *arena)
{
	struct kv_member member;
	if (kv_member(view, id, arena, &member) == ERR_OK && member.name != NULL && member.name[0] != '\0')
		return member.name;
	return arena_format(arena, "%" PRIx64, id); /* it is no member any more */
}

/* The store keeps no kind of caller. A program on the mount is never a stranger. */
static const char *audit_author(const struct kv_change *change, struct arena *arena)
{
	if (!change->author.is_known)
		return NULL;
	if (change->author.name.size != 0)
		return arena_dup_string(arena, change->author.name);
	if (change->author.uid == 0)
		return "root";
	bool is_stranger = change->author.uid == CALLER_NOBODY && change->note.size == 0;
	return is_stranger ? "stranger" : audit_stored_name(&change->login, idmap_author(change->author.uid), arena);
}

static enum err audit_add(struct audit *audit, struct kv_view *view, struct kv_changes *log, struct kv_change *change)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_event *events = arena_zero(&arena, LINE_EVENTS_MAX, sizeof *events);
	enum err err = ERR_OK;
	for (size_t at = 0; at < change->event_count && at < LINE_EVENTS_MAX && err == ERR_OK; at++)
		err = kv_changes_event(log, &events[at]);
	if (err != ERR_OK)
		return err;
	change->events = events;
	const struct line_login login = audit_login(change->author.uid, &change->login, &arena);
	audit_put(audit, &(struct line){.mark = {change->revision, audit->cluster},
	                                .time_ns = change->time_ns,
	                                .node = audit_member(view, change->proposer, &arena),
	                                .user = audit_author(change, &arena),
	                                .uid = idmap_author(change->author.uid),
	                                .login = login,
	                                .change = change});
	return ERR_OK;
}

/* Says that the changes between the two revisions are gone. Returns the last of them. */
static int64_t audit_put_gap(struct audit *audit, int64_t last, int64_t next)
{
	audit_put(audit, &(struct line){.mark = {next - 1, audit->cluster},
	                                .time_ns = clock_wall_ns(),
	                                .node = audit->options.node,
	                                .compacted_from = last + 1});
	return next - 1;
}

/* The next change that is not forgotten. */
static enum err audit_next_change(struct kv_changes *log, int64_t last, struct kv_change *ret_change)
{
	enum err err = kv_changes_from(log, last + 1, ret_change);
	while (err == ERR_OK && ret_change->event_count == 0)
		err = kv_changes_from(log, ret_change->revision + 1, ret_change);
	return err;
}

/* Writes what the view shows after the last written revision: up to AUDIT_TURN_BYTES, or one entry of the journal. */
static enum err audit_write_changes(struct audit *audit, struct kv_view *view, struct kv_changes *log, bool *ret_more)
{
	int64_t last = audit->revision, oldest = kv_view_compacted(view);
	size_t size_max = audit_has_journal(audit) ? 1 : AUDIT_TURN_BYTES;
	struct kv_change change;
	enum err err = ERR_OK;
	if (last + 1 < oldest)
		last = audit_put_gap(audit, last, oldest);
	while (err == ERR_OK && audit->lines.size < size_max) {
		err = audit_next_change(log, last, &change);
		if (err == ERR_OK && last + 1 < MIN(change.revision, kv_view_forgotten(view))) {
			last = audit_put_gap(audit, last, change.revision);
			continue;
		}
		if (err == ERR_OK)
			err = audit_add(audit, view, log, &change);
		if (err == ERR_OK)
			last = change.revision;
	}
	*ret_more = err == ERR_OK;
	if (err != ERR_OK && err != ERR_NOT_FOUND) {
		buffer_clear(&audit->lines);
		return err;
	}
	err = audit->lines.size != 0 ? audit_flush(audit, last) : ERR_OK;
	/* An observer has no change for the revisions since, so their compaction is no loss. */
	if (err == ERR_OK && !*ret_more && kv_view_revision(view) > last)
		audit->revision = kv_view_revision(view);
	return err;
}

static enum err audit_turn_changes(struct audit *audit, bool *ret_more)
{
	struct kv_view *view = kv_view_open(replica_kv(audit->replica));
	struct kv_changes *log = kv_changes_open(view);
	enum err err = audit_write_changes(audit, view, log, ret_more);
	kv_changes_close(log);
	kv_view_close(view);
	return err;
}

/* ---- refusals ---- */

static const char *audit_refused_user(struct audit *audit, const struct audit_refusal *refusal, struct arena *arena)
{
	if (refusal->name_size != 0)
		return arena_dup_string(arena, bytes_of(refusal->text, refusal->name_size));
	return refusal->kind == CALLER_STRANGER ? "stranger" : users_name(&audit->users, refusal->uid);
}

static enum err audit_write_refusal(struct audit *audit, const struct audit_refusal *refusal)
{
	AUTO_ARENA struct arena arena = {0};
	const struct bytes what = bytes_from(bytes_of(refusal->text, refusal->size), refusal->name_size);
	const struct line_login login = audit_login(refusal->uid, &refusal->login, &arena);
	const struct line_call call = {.method = refusal->deed, .what = what};
	const struct line_refusal refused = {
	    .deed = refusal->deed, .what = what, .is_method = strcmp(refusal->deed, "call") == 0};
	audit_put(audit, &(struct line){.mark = {audit->revision, audit->cluster},
	                                .time_ns = refusal->time_ns,
	                                .node = audit->options.node,
	                                .user = audit_refused_user(audit, refusal, &arena),
	                                .uid = refusal->uid,
	                                .login = login,
	                                .refusal = refusal->is_call ? NULL : &refused,
	                                .call = refusal->is_call ? &call : NULL});
	return audit_flush(audit, audit->revision);
}

static enum err audit_write_loss(struct audit *audit)
{
	pthread_mutex_lock(&audit->lock);
	uint64_t lost = audit->refusals_lost;
	pthread_mutex_unlock(&audit->lock);
	if (lost == 0)
		return ERR_OK;
	audit_put(audit, &(struct line){.mark = {audit->revision, audit->cluster},
	                                .time_ns = clock_wall_ns(),
	                                .node = audit->options.node,
	                                .refusals_lost = lost});
	enum err err = audit_flush(audit, audit->revision);
	pthread_mutex_lock(&audit->lock);
	audit->refusals_lost -= err == ERR_OK ? lost : 0;
	pthread_mutex_unlock(&audit->lock);
	return err;
}

static struct audit_refusal *audit_first_refusal(struct audit *audit)
{
	pthread_mutex_lock(&audit->lock);
	struct audit_refusal *refusal = STAILQ_FIRST(&audit->refusals);
	pthread_mutex_unlock(&audit->lock);
	return refusal;
}

static void audit_drop_refusal(struct audit *audit, struct audit_refusal *refusal)
{
	pthread_mutex_lock(&audit->lock);
	STAILQ_REMOVE_HEAD(&audit->refusals, next);
	audit->refusals_bytes -= sizeof *refusal + refusal->size;
	pthread_mutex_unlock(&audit->lock);
	free(refusal);
}

static enum err audit_write_refusals(struct audit *audit)
{
	for (struct audit_refusal *refusal; (refusal = audit_first_refusal(audit)) != NULL;) {
		enum err err = audit_write_refusal(audit, refusal);
		if (err != ERR_OK)
			return err;
		audit_drop_refusal(audit, refusal);
	}
	return audit_write_loss(audit);
}

/* ---- the thread ---- */

static enum err audit_open(struct audit *audit)
{
	int64_t revision;
	if (audit->fd >= 0 || audit->journal.fd >= 0)
		return ERR_OK;
	enum err err = audit_has_journal(audit)
	                   ? journal_open(&audit->journal, &revision)
	                   : logfile_open(audit->options.path, audit->cluster, &audit->fd, &revision);
	if (err == ERR_OK && audit->revision < 0)
		audit->revision = revision > 0 ? revision : 1; /* a store begins with revision 1, without a change */
	return err;
}

static void audit_close(struct audit *audit)
{
	if (audit->fd >= 0)
		close(audit->fd);
	audit->fd = -1;
	journal_close(&audit->journal);
}

/* An observer learns its cluster with its first files, and another one after a restore. False: it knows none. */
static bool audit_find_cluster(struct audit *audit)
{
	uint64_t cluster = replica_place(audit->replica).cluster_id;
	if (cluster != audit->cluster) {
		audit_close(audit);
		audit->cluster = audit->journal.cluster = cluster;
		audit->revision = -1;
	}
	return cluster != 0 || !replica_is_observer(audit->replica);
}

static enum err audit_turn(struct audit *audit, bool *ret_more)
{
	*ret_more = false;
	if (!audit_find_cluster(audit)) {
		*ret_more = replica_serves(audit->replica); /* the id follows the files at once */
		return ERR_OK;
	}
	enum err err = audit_open(audit);
	if (err == ERR_OK)
		err = audit_turn_changes(audit, ret_more);
	return err == ERR_OK ? audit_write_refusals(audit) : err;
}

static const char *audit_remedy(const struct audit *audit, enum err err)
{
	if (audit_has_journal(audit))
		return "start systemd-journald, or check the paths; the audit log then resumes where it stopped";
	return err == ERR_INVALID
	           ? "the file is not an audit log; choose another file"
	           : "free up disk space, or check the directory; the audit log then resumes where it stopped";
}

static void audit_say(struct audit *audit, enum err err)
{
	uint64_t now_ns = clock_steady_ns();
	const char *path = audit_has_journal(audit) ? audit->options.journal : audit->options.path;
	replica_set_unaudited(audit->replica, err != ERR_OK);
	if (err == ERR_OK && audit->said_ns != 0) {
		log_info("audit_log_written", "path=%s revision=%" PRId64, path, audit->revision);
		audit->said_ns = 0;
	}
	if (err == ERR_OK || (audit->said_ns != 0 && now_ns < audit->said_ns + AUDIT_SAY_S * CLOCK_NS_PER_S))
		return;
	audit->said_ns = now_ns;
	log_error("audit_log_unwritten", "path=%s reason=\"%s\" remedy=\"%s\"", path, err_text(err),
	          audit_remedy(audit, err));
}

/* Waits for work. False: the thread ends after one more turn. */
static bool audit_wait(struct audit *audit)
{
	pthread_mutex_lock(&audit->lock);
	while (!audit->stops && !audit->reopens &&
	       (!audit->has_work || (audit->retry_ns != 0 && clock_steady_ns() < audit->retry_ns)))
		wait_until(&audit->bell, &audit->lock, audit->retry_ns != 0 ? audit->retry_ns : UINT64_MAX);
	bool stops = audit->stops, reopens = audit->reopens;
	audit->has_work = audit->reopens = false;
	pthread_mutex_unlock(&audit->lock);
	if (reopens)
		audit_close(audit);
	return !stops;
}

static void *audit_run(void *argument)
{
	struct audit *audit = argument;
	bool goes_on = true, more;
	pthread_setname_np(pthread_self(), "etcfs-audit");
	while (goes_on) {
		goes_on = audit_wait(audit);
		enum err err = audit_turn(audit, &more);
		if (err != ERR_OK)
			audit_close(audit); /* the next open removes the rest of a line */
		audit_say(audit, err);
		pthread_mutex_lock(&audit->lock);
		audit->has_work |= more || err != ERR_OK;
		audit->retry_ns = err != ERR_OK ? clock_steady_ns() + AUDIT_RETRY_MS * CLOCK_NS_PER_MS : 0;
		pthread_mutex_unlock(&audit->lock);
	}
	return NULL;
}

struct audit *audit_new(const struct audit_options *options, struct replica *replica)
{
	struct audit *audit = memory_new(sizeof *audit);
	audit->options = *options;
	audit->replica = replica;
	audit->fd = -1;
	audit->revision = -1;
	audit->journal =
	    (struct journal){.socket_path = options->journal, .place_path = options->path, .fd = -1, .place = -1};
	audit->has_work = true; /* changes since the last start */
	buffer_init(&audit->lines, AUDIT_TURN_BYTES + JOURNAL_BYTES_MAX);
	pthread_mutex_init(&audit->lock, NULL);
	wait_cond_init(&audit->bell);
	STAILQ_INIT(&audit->refusals);
	replica_observe(replica,
	                &(struct kv_observer){.changed = audit_changed, .replaced = audit_replaced, .argument = audit});
	return audit;
}

void audit_start(struct audit *audit)
{
	check(pthread_create(&audit->thread, NULL, audit_run, audit) == 0);
	audit->is_started = true;
}

void audit_stop(struct audit *audit)
{
	if (!audit->is_started)
		return;
	audit_wake(audit, &audit->stops);
	pthread_join(audit->thread, NULL);
	audit->is_started = false;
}

void audit_free(struct audit *audit)
{
	for (struct audit_refusal *refusal; (refusal = STAILQ_FIRST(&audit->refusals)) != NULL;)
		audit_drop_refusal(audit, refusal);
	audit_close(audit);
	buffer_fini(&audit->lines);
	pthread_cond_destroy(&audit->bell);
	pthread_mutex_destroy(&audit->lock);
	free(audit);
}
