/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/round/accept.h"

#include <openssl/sha.h>
#include <string.h>

#include "base/base64.h"
#include "base/crypto.h"
#include "base/cursor.h"
#include "base/log.h"
#include "base/proto.h"
#include "base/visible.h"
#include "sync/machine/sshd.h"
#include "sync/policy/access.h"
#include "sync/policy/accounts.h"

/* An observer's report has 16 KiB for all paths, of which few have access files. */
enum {
	PREVIEW_GRANTS_BYTES = 3 << 10,
	PREVIEW_ONE_FILE_BYTES = 10 << 10, /* for the grants of a single file, which cannot be split */
	PREVIEW_CHANGES_BYTES = 1 << 10,
	PREVIEW_KEY_CHARACTERS_MIN = 64,
};

struct preview_maker {
	struct round *round;
	struct setting_list revoked; /* sshd's RevokedKeys files */
	Etcfs__Control__Preview *preview;
	size_t grants_bytes, changes_bytes;
	uint8_t hashes[2][SHA256_DIGEST_LENGTH]; /* of everything so far, and of the next piece */
	struct name **names;                     /* that the preview covers */
	size_t name_count;
};

static struct bytes preview_digest(struct bytes content, uint8_t ret_hash[SHA256_DIGEST_LENGTH])
{
	crypto_require(SHA256(content.data, content.size, ret_hash) != NULL, "SHA-256");
	return bytes_of(ret_hash, SHA256_DIGEST_LENGTH);
}

uint64_t accept_id(const Etcfs__Control__Followed *path)
{
	AUTO_ARENA struct arena arena = {0};
	uint8_t hash[SHA256_DIGEST_LENGTH];
	const Etcfs__Control__Followed covered = {
	    .base = PROTO_BASE(etcfs__control__followed), .path = path->path, .preview = path->preview};
	struct bytes packed = control_pack(&covered.base, &arena);
	struct cursor cursor = cursor_over(preview_digest(packed, hash));
	return cursor_u64(&cursor);
}

/* ---- the access that would be restored ---- */

static void grants_add(struct setting_list *grants, const char *text, struct arena *arena)
{
	grants->words = arena_more(arena, grants->words, grants->count, sizeof *grants->words);
	grants->words[grants->count++] = text;
}

/* Replaces a public key with its fingerprint, as ssh-keygen -l prints it. */
static const char *grant_shorten(struct bytes line, struct arena *arena)
{
	const char *text = visible_line(line, arena), *key = strstr(text, " AAAA");
	size_t length = key != NULL ? strcspn(++key, " \\") : 0, size;
	uint8_t *data = arena_take(arena, length + 2), hash[SHA256_DIGEST_LENGTH];
	if (length < PREVIEW_KEY_CHARACTERS_MIN || base64_read(bytes_of(key, length), data, &size) != ERR_OK)
		return text;
	char *print = arena_zero(arena, base64_text_size(sizeof hash) + 1, 1);
	base64_write(preview_digest(bytes_of(data, size), hash), print);
	return arena_format(arena, "%.*sSHA256:%.*s%s", (int)(key - text), text, (int)strcspn(print, "="), print,
	                    key + length);
}

static bool grant_is_in(struct bytes wanted, struct bytes content)
{
	for (struct bytes line; (line = access_next_line(&content)).size != 0;)
		if (bytes_equal(line, wanted))
			return true;
	return false;
}

/* If the mode or the owner differs, the local file may not be in force, so all lines count as new. */
static enum err grants_of_file(struct round *round, const struct name *name, struct setting_list *grants,
                               struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct version *here = &name->at[SIDE_LOCAL], *there = &name->at[SIDE_CLUSTER];
	struct bytes local = BYTES_NONE, restored;
	TRY(source_content(&round->source, name, SIDE_CLUSTER, &arena, &restored, problem));
	if (here->mode != 0 && here->mode == there->mode && strcmp(here->owner, there->owner) == 0)
		TRY(source_content(&round->source, name, SIDE_LOCAL, &arena, &local, problem));
	for (struct bytes line; (line = access_next_line(&restored)).size != 0;)
		if (!grant_is_in(line, local))
			grants_add(grants,
			           arena_format(&round->arena, "%s: %s%s", round_show(round, name, &arena),
			                        S_ISLNK(there->mode) ? "a link to " : "", grant_shorten(line, &arena)),
			           &round->arena);
	return ERR_OK;
}

static enum err grants_of(const struct preview_maker *maker, struct name *name, struct setting_list *grants)
{
	struct round *round = maker->round;
	struct arena *arena = &round->arena;
	struct problem problem;
	if (round->source.accounts != NULL) {
		const char *grant = accounts_describe_grant(round->source.accounts, name);
		if (grant != NULL)
			grants_add(grants, grant, arena);
		return ERR_OK;
	}
	for (size_t at = 0; at < maker->revoked.count; at++) {
		const char *path = maker->revoked.words[at];
		if (strcmp(path, round_show(round, name, arena)) == 0)
			grants_add(grants, arena_format(arena, "%s: any key that was revoked after the backup", path),
			           arena);
	}
	return name->facts.access != ACCESS_NONE ? grants_of_file(round, name, grants, &problem) : ERR_OK;
}

/* ---- previews ---- */

static void preview_hash(struct preview_maker *maker, struct bytes piece)
{
	preview_digest(piece, maker->hashes[1]);
	preview_digest(bytes_of(maker->hashes, sizeof maker->hashes), maker->hashes[0]);
}

/* False: they do not fit. */
static bool preview_add_grants(struct preview_maker *maker, const struct setting_list *grants)
{
	Etcfs__Control__Preview *preview = maker->preview;
	size_t size = maker->grants_bytes;
	for (size_t at = 0; at < grants->count; at++)
		size += strlen(grants->words[at]);
	if (grants->count != 0 && size > (maker->grants_bytes != 0 ? PREVIEW_GRANTS_BYTES : PREVIEW_ONE_FILE_BYTES))
		return false;
	maker->grants_bytes = size;
	for (size_t at = 0; at < grants->count; at++) {
		preview->access = arena_more(&maker->round->arena, preview->access, preview->n_access, sizeof(char *));
		preview->access[preview->n_access++] = (char *)grants->words[at];
	}
	return true;
}

static void preview_add_name(struct preview_maker *maker, struct name *name)
{
	AUTO_ARENA struct arena scratch = {0};
	struct arena *arena = &maker->round->arena;
	Etcfs__Control__Preview *preview = maker->preview;
	maker->names = arena_more(arena, maker->names, maker->name_count, sizeof(void *));
	maker->names[maker->name_count++] = name;
	preview_hash(maker, bytes_of_string(name->text));
	for (enum side side = 0; side < SIDES; side++) {
		const struct version *version = &name->at[side];
		if (version->mode == 0)
			continue;
		preview_hash(maker,
		             bytes_of_string(arena_format(&scratch, "%d %o %s", side, version->mode, version->owner)));
		preview_hash(maker, bytes_of(version->digest, sizeof version->digest));
	}
	const char *verb = !name_exists(name, SIDE_CLUSTER) ? "delete"
	                   : name_exists(name, SIDE_LOCAL)  ? "replace"
	                                                    : "create";
	const char *change = arena_format(&scratch, "%s %s", verb, round_show(maker->round, name, &scratch));
	maker->changes_bytes += strlen(change);
	if (maker->changes_bytes > PREVIEW_CHANGES_BYTES) {
		preview->unlisted++;
		return;
	}
	preview->changes = arena_more(arena, preview->changes, preview->n_changes, sizeof(char *));
	preview->changes[preview->n_changes++] = arena_format(arena, "%s", change);
}

/* The tombstones of accounts follow the accounts. */
static bool preview_concerns(const struct round *round, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	return name->saved.mark == CAUSE_OTHER_CLUSTER && !name->facts.is_ignored && !name_is_same(name) &&
	       (round->source.accounts == NULL || name->parent == NULL ||
	        accounts_part(name->text, &arena).account != NULL);
}

static struct preview_maker preview_make(struct round *round)
{
	struct preview_maker maker = {.round = round,
	                              .revoked = access_read_sshd("RevokedKeys", &round->arena),
	                              .preview = arena_take(&round->arena, sizeof *maker.preview)};
	etcfs__control__preview__init(maker.preview);
	preview_hash(&maker, bytes_of_string(round->state.cluster_id));
	FOR_EACH_NAME(name, &round->state.names) {
		struct setting_list grants = {0};
		if (!preview_concerns(round, name))
			continue;
		if (!name->facts.is_busy && grants_of(&maker, name, &grants) == ERR_OK &&
		    preview_add_grants(&maker, &grants))
			preview_add_name(&maker, name);
		else
			maker.preview->postponed++;
	}
	maker.preview->digest = proto_data(arena_dup(&round->arena, bytes_of(maker.hashes[0], sizeof maker.hashes[0])));
	round->preview = maker.name_count != 0 ? maker.preview : NULL;
	return maker;
}

/* ---- accepting ---- */

static bool accept_is_restored(const struct name *name)
{
	return name->saved.mark == CAUSE_OTHER_CLUSTER;
}

static bool accept_is_ordered(const struct round *round)
{
	if (round->preview == NULL || round->acceptance == NULL)
		return false;
	uint64_t id = accept_id(&(Etcfs__Control__Followed){.path = proto_data(bytes_of_string(round->synced->path)),
	                                                    .preview = round->preview});
	for (size_t at = 0; at < round->acceptance->n_ids; at++)
		if (round->acceptance->ids[at] == id)
			return true;
	return false;
}

void accept_restore(struct round *round)
{
	if (round->watcher == NULL || !names_have(&round->state.names, accept_is_restored))
		return;
	const struct preview_maker maker = preview_make(round);
	if (!accept_is_ordered(round))
		return;
	for (size_t at = 0; at < maker.name_count; at++)
		accident_accept(maker.names[at]);
	log_info("sync_accepted", "path=%s files=%zu", round->synced->path, maker.name_count);
	preview_make(round);
}
