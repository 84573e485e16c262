/* SPDX-License-Identifier: Apache-2.0 */
#include "api/control/record_store.h"

#include <sys/param.h>

#include "base/problem.h"
#include "base/proto.h"
#include "store/object/xattr.h"
#include "store/subtree/tree.h"

#define RECORD_ACCOUNT_XATTR BYTES_LITERAL("trusted.etcfs.account")
#define RECORD_UP "../"

/* A page must fit into one notice of the feed, also with the longest names. */
constexpr size_t RECORD_PAGE_FILES = 1000;
constexpr size_t RECORD_PAGE_BYTES = 100 << 10;

static const uint32_t record_modes[] = {
    [RECORDED_KIND(gone)] = 0,
    [RECORDED_KIND(text)] = ATTR_MODE_FILE,
    [RECORDED_KIND(program)] = S_IFREG | 0755,
    [RECORDED_KIND(withheld)] = S_IFREG,
    [RECORDED_KIND(hashed)] = S_IFREG,
    [RECORDED_KIND(link)] = S_IFLNK | 0777,
    [RECORDED_KIND(directory)] = ATTR_MODE_DIRECTORY,
};

static struct bytes bytes_joined(struct bytes first, struct bytes second, struct arena *arena)
{
	uint8_t *data = arena_take(arena, first.size + second.size + 1);
	if (second.size != 0)
		memcpy(data + first.size, second.data, second.size);
	return bytes_of(memcpy(data, first.data, first.size), first.size + second.size);
}

/* ---- reading ---- */

enum err machine_record_open(struct kv_view *view, struct bytes machine, struct arena *arena,
                             struct machine_record *ret_record)
{
	struct kv_record stored;
	struct attr attr;
	struct bytes packed;
	ProtobufCMessage *account;
	*ret_record = (struct machine_record){.view = view,
	                                      .arena = arena,
	                                      .machine = machine,
	                                      .directory = records_directory_key(machine, arena),
	                                      .account = ETCFS__CONTROL__RECORD_ACCOUNT__INIT};
	enum err err = kv_look(view, records_account_key(machine, arena), arena, &stored);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	TRY(attr_decode(stored.attr, &attr));
	TRY(xattr_find(attr.xattrs, RECORD_ACCOUNT_XATTR, &packed));
	TRY(control_unpack(&etcfs__control__record_account__descriptor, packed, arena, &account));
	ret_record->account = *(Etcfs__Control__RecordAccount *)account;
	ret_record->revision = stored.mod_revision;
	return ERR_OK;
}

static Etcfs__Control__RecordedKind record_kind_of(uint32_t mode, struct bytes content)
{
	if (S_ISDIR(mode))
		return RECORDED_KIND(directory);
	if (S_ISLNK(mode))
		return RECORDED_KIND(link);
	if (mode != S_IFREG)
		return (mode & S_IXUSR) != 0 ? RECORDED_KIND(program) : RECORDED_KIND(text);
	bool is_hashed = bytes_have_prefix(content, BYTES_LITERAL(RECORDED_PLACEHOLDER RECORDED_BINARY ";")) ||
	                 bytes_have_prefix(content, BYTES_LITERAL(RECORDED_PLACEHOLDER RECORDED_LARGE ";"));
	return is_hashed ? RECORDED_KIND(hashed) : RECORDED_KIND(withheld);
}

/* The file as its recorder has sent it. It points into `stored`. */
static enum err record_file_of(const struct machine_record *record, const struct kv_record *stored,
                               Etcfs__Control__RecordedFile *ret_file)
{
	struct attr attr;
	struct bytes real, name = bytes_from(stored->key, record->directory.size);
	etcfs__control__recorded_file__init(ret_file);
	ret_file->name = proto_data(name);
	TRY(tree_attr(stored, &attr));
	size_t climb_bytes = S_ISLNK(attr.mode) ? recorded_depth(name) * strlen(RECORD_UP) : 0;
	ret_file->kind = record_kind_of(attr.mode, stored->value);
	ret_file->content = proto_data(bytes_from(stored->value, MIN(climb_bytes, stored->value.size)));
	ret_file->revision = stored->mod_revision;
	if (xattr_find(attr.xattrs, BYTES_LITERAL(RECORDED_XATTR), &real) == ERR_OK)
		ret_file->real = proto_data(real);
	return ERR_OK;
}

/* The same for a key, in `arena`. The kind is "gone" if the file does not exist. */
static enum err record_read_file(const struct machine_record *record, struct bytes key, struct arena *arena,
                                 Etcfs__Control__RecordedFile *ret_file)
{
	struct kv_record stored;
	etcfs__control__recorded_file__init(ret_file);
	ret_file->name = proto_data(bytes_from(key, record->directory.size));
	enum err err = kv_get(record->view, key, arena, &stored);
	return err == ERR_OK ? record_file_of(record, &stored, ret_file) : err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err record_list_file(const struct machine_record *record, const struct kv_record *stored,
                                 Etcfs__Control__RecordedFile *ret_file)
{
	TRY(record_file_of(record, stored, ret_file));
	ret_file->digest = proto_data(control_digest(proto_bytes(ret_file->content), record->arena));
	ret_file->size = (uint32_t)ret_file->content.len;
	ret_file->content = (ProtobufCBinaryData){0};
	return ERR_OK;
}

enum err machine_record_list(const struct machine_record *record, struct bytes below, struct bytes after,
                             Etcfs__Control__RecordResponse *response)
{
	struct arena *arena = record->arena;
	struct tree_records found;
	const struct tree_range range = {.path = scope_trim(bytes_joined(record->directory, below, arena)),
	                                 .after = bytes_joined(record->directory, after, arena),
	                                 .revision = kv_view_revision(record->view),
	                                 .max = RECORD_PAGE_FILES,
	                                 .with_values = true};
	TRY(tree_read(record->view, &range, arena, &found));
	response->machine = arena_dup_string(arena, record->machine);
	response->revision = record->revision;
	response->files = arena_zero(arena, found.count + 1, sizeof(void *));
	for (size_t bytes = 0; response->n_files < found.count && bytes < RECORD_PAGE_BYTES; response->n_files++) {
		Etcfs__Control__RecordedFile *file = arena_take(arena, sizeof *file);
		TRY(record_list_file(record, &found.records[response->n_files], file));
		response->files[response->n_files] = file;
		bytes += protobuf_c_message_get_packed_size(&file->base);
	}
	response->more = response->n_files < found.count || found.count == range.max;
	return ERR_OK;
}

/* ---- planning ---- */

/* The removal of all records takes several revisions. If it was interrupted, some files are left without an account. */
static enum err record_recount(struct machine_record *record)
{
	Etcfs__Control__RecordResponse page = {.more = true};
	for (struct bytes after = BYTES_NONE; page.more;) {
		page = (Etcfs__Control__RecordResponse){0};
		TRY(machine_record_list(record, BYTES_NONE, after, &page));
		for (size_t at = 0; at < page.n_files; at++) {
			after = proto_bytes(page.files[at]->name);
			record->account.names++;
			record->account.bytes += recorded_cost(after, page.files[at]->size);
		}
	}
	return ERR_OK;
}

static bool file_is_valid(const Etcfs__Control__RecordedFile *file)
{
	struct bytes name = proto_bytes(file->name);
	if (!recorded_name_is_valid(name) || (size_t)file->kind >= sizeof record_modes / sizeof *record_modes ||
	    file->real.len > RECORDED_REAL_BYTES_MAX || file->content.len > RECORDED_FILE_BYTES_MAX)
		return false;
	if (file->kind == RECORDED_KIND(gone))
		return true;
	if (file->kind == RECORDED_KIND(directory))
		return tree_is_directory(name) && file->content.len == 0;
	return !tree_is_directory(name) &&
	       (file->kind != RECORDED_KIND(link) || recorded_target_is_valid(proto_bytes(file->content)));
}

static struct kv_op *plan_add(struct record_plan *plan, enum kv_op_kind kind, struct arena *arena)
{
	plan->ops = arena_more(arena, plan->ops, plan->op_count, sizeof *plan->ops);
	plan->ops[plan->op_count] = (struct kv_op){.kind = kind};
	return &plan->ops[plan->op_count++];
}

static struct kv_put plan_put(const struct record_plan *plan, struct bytes key, struct attr attr, struct arena *arena)
{
	attr.atime_ns = attr.ctime_ns = plan->now_ns;
	attr.mtime_ns = attr.mtime_ns ?: plan->now_ns;
	return (struct kv_put){.key = key, .attr = attr_encode(&attr, arena), .closes = true};
}

/* Root may have created the top directory in advance, to open it to a group. */
static enum err plan_directory(const struct machine_record *record, struct bytes key, uint32_t mode,
                               struct record_plan *plan)
{
	struct kv_record marker;
	enum err err = kv_look(record->view, key, record->arena, &marker);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && !attr_is_set(marker.attr)))
		plan_add(plan, KV_PUT, record->arena)->put =
		    plan_put(plan, key, (struct attr){.mode = mode}, record->arena);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* A link climbs to the machine's directory, and then only descends. So no chain of links can leave that directory. */
static struct bytes file_value(const Etcfs__Control__RecordedFile *file, struct arena *arena)
{
	struct bytes value = proto_bytes(file->content);
	for (size_t up = recorded_depth(proto_bytes(file->name)); file->kind == RECORDED_KIND(link) && up > 0; up--)
		value = bytes_joined(BYTES_LITERAL(RECORD_UP), value, arena);
	return value;
}

static enum err plan_file(struct machine_record *record, const Etcfs__Control__RecordedFile *file,
                          struct record_plan *plan)
{
	AUTO_ARENA struct arena scratch = {0};
	struct bytes name = proto_bytes(file->name), key = bytes_joined(record->directory, name, record->arena);
	struct attr attr = {.mode = record_modes[file->kind], .mtime_ns = file->modified_ns};
	Etcfs__Control__RecordedFile old;
	TRY(record_read_file(record, key, &scratch, &old));
	if (old.kind != RECORDED_KIND(gone)) {
		record->account.names--;
		record->account.bytes -= recorded_cost(name, old.content.len);
	}
	if (file->kind == RECORDED_KIND(gone)) {
		plan_add(plan, KV_DELETE, record->arena)->del.range.start = key;
		return ERR_OK;
	}
	record->account.names++;
	record->account.bytes += recorded_cost(name, file->content.len);
	if (file->real.len != 0)
		TRY(xattr_edit(BYTES_NONE, BYTES_LITERAL(RECORDED_XATTR), proto_bytes(file->real), XATTR_SET, &scratch,
		               &attr.xattrs));
	struct kv_put put = plan_put(plan, key, attr, record->arena);
	put.value = file_value(file, record->arena);
	/* For the kernel, an object never changes its type, and a link never changes its target. A program that has a
	 * file open must not be able to read its placeholder either. */
	bool is_other = record_modes[old.kind] != attr.mode || file->kind == RECORDED_KIND(link);
	if (old.kind != RECORDED_KIND(gone) && is_other)
		put.id = plan->new_id(plan->argument);
	plan_add(plan, KV_PUT, record->arena)->put = put;
	return ERR_OK;
}

enum err machine_record_plan(struct machine_record *record, Etcfs__Control__RecordedFile *const *files, size_t count,
                             struct record_plan *plan)
{
	struct arena *arena = record->arena;
	struct attr attr = {.mode = ATTR_MODE_PRIVATE};
	if (count == 0 || count > RECORDED_NAMES_MAX)
		return ERR_INVALID;
	if (record->revision == 0)
		TRY(record_recount(record));
	const uint64_t bytes_before = record->account.bytes;
	plan_add(plan, KV_PUT, arena);
	TRY(plan_directory(record, RECORDED_TOP, ATTR_MODE_PRIVATE, plan));
	TRY(plan_directory(record, record->directory, ATTR_MODE_DIRECTORY, plan));
	for (size_t at = 0; at < count; at++) {
		if (!file_is_valid(files[at]) ||
		    (at != 0 && bytes_compare(proto_bytes(files[at - 1]->name), proto_bytes(files[at]->name)) >= 0))
			return ERR_INVALID;
		TRY(plan_file(record, files[at], plan));
	}
	plan->grows = record->account.bytes > bytes_before;
	TRY(xattr_edit(BYTES_NONE, RECORD_ACCOUNT_XATTR, control_pack(&record->account.base, arena), XATTR_SET, arena,
	               &attr.xattrs));
	plan->ops[0].put = plan_put(plan, records_account_key(record->machine, arena), attr, arena);
	return ERR_OK;
}
