/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/support/feed_model.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"

struct model_piece {
	int64_t from, to, changes[MODEL_PIECE_CHANGES];
	uint32_t count, is_first, is_last, padding_bytes;
};

struct model_transfer {
	struct model *model;
	struct feed_subject subject;
	int64_t from, at, to;
};

bool model_includes(const char *profile, int64_t revision)
{
	return profile[0] == 'a' || profile[0] == '0' + revision % 3;
}

static struct feed_position model_position_at(int64_t revision)
{
	return (struct feed_position){.cluster = revision != 0, .revision = revision};
}

/* ---- the source ---- */

static struct feed_state source_state(void *argument)
{
	struct model *model = argument;
	int64_t revision = model->revision;
	return (struct feed_state){1, revision, (uint64_t)revision, model->age_ms, model->is_cut_off};
}

static enum err source_open(void *argument, const struct feed_subject *subject, const struct feed_position *from,
                            int64_t to_revision, void **ret_transfer)
{
	struct model *model = argument;
	struct model_transfer transfer = {model, *subject, from->revision, from->revision, to_revision};
	if (strcmp(model->profile, "all") != 0 && strcmp(model->profile, subject->profile) != 0)
		return ERR_NOT_FOUND;
	if (transfer.from > model->revision)
		return ERR_FUTURE;
	*ret_transfer = transfer.from < transfer.to ? memory_dup(&transfer, sizeof transfer) : NULL;
	model->transfers += *ret_transfer != NULL;
	return ERR_OK;
}

static enum err source_read(void *argument, struct buffer *buffer, struct feed_piece *ret_piece)
{
	struct model_transfer *transfer = argument;
	struct model_piece piece = {.from = transfer->at, .is_first = transfer->at == transfer->from};
	uint8_t *padding;
	if (transfer->model->fails)
		return ERR_IO;
	transfer->model->reads++;
	while (transfer->at < transfer->to && piece.count < MODEL_PIECE_CHANGES)
		if (model_includes(transfer->subject.profile, ++transfer->at))
			piece.changes[piece.count++] = transfer->at;
	piece.to = transfer->at;
	piece.is_last = transfer->at == transfer->to;
	piece.padding_bytes = piece.count * transfer->model->padding_bytes;
	buffer_put(buffer, bytes_of(&piece, sizeof piece));
	check(buffer_extend(buffer, piece.padding_bytes, &padding) == ERR_OK);
	memset(padding, 0, piece.padding_bytes);
	*ret_piece =
	    (struct feed_piece){piece.is_last, model_position_at(piece.to), piece.is_first && piece.count == 0};
	return ERR_OK;
}

static void source_close(void *argument)
{
	struct model_transfer *transfer = argument;
	transfer->model->transfers--;
	free(transfer);
}

static bool source_concerns(void *argument, const struct feed_subject *subject, struct bytes path)
{
	return bytes_equal(path, bytes_of_string(subject->profile));
}

static void source_heard(void *argument, const struct feed_peer *observer, const struct feed_notice *notice)
{
	((struct model *)argument)->notices++;
}

static void source_left(void *argument, const struct feed_peer *observer)
{
	((struct model *)argument)->left++;
}

static void source_refused(void *argument, const struct feed_peer *observer, enum feed_reason reason, uint64_t alone_ms)
{
	((struct model *)argument)->refused++;
}

struct feed_source model_source(struct model *model)
{
	return (struct feed_source){source_state, source_open, source_read,    source_close, source_concerns,
	                            source_heard, source_left, source_refused, model};
}

/* ---- the sink ---- */

static struct feed_position sink_position(void *argument)
{
	return model_position_at(((struct model *)argument)->revision);
}

static bool piece_fits(const struct model_piece *piece, const char *profile)
{
	size_t count = 0;
	for (int64_t revision = piece->from + 1; revision <= piece->to; revision++)
		if (model_includes(profile, revision) && (count == piece->count || piece->changes[count++] != revision))
			return false;
	return count == piece->count;
}

static enum err sink_take(void *argument, struct bytes bytes)
{
	struct model *model = argument;
	struct model_piece piece;
	check(bytes.size >= sizeof piece);
	memcpy(&piece, bytes.data, sizeof piece);
	check(bytes.size == sizeof piece + piece.padding_bytes);
	if (model->fails)
		return ERR_IO;
	if (piece.is_first == model->is_in_transfer)
		model_violated("transfers");
	if (piece.from != model->revision)
		model_violated("order");
	if (!piece_fits(&piece, model->profile))
		model_violated("profile");
	model->is_in_transfer = !piece.is_last;
	model->revision = piece.to;
	if (model->applied != NULL)
		model->applied(model, piece.from);
	return ERR_OK;
}

static void sink_detached(void *argument)
{
	((struct model *)argument)->is_in_transfer = false;
}

static void sink_attached(void *argument, const struct feed_peer *upstream)
{
	check(name_is_valid(upstream->name));
}

static void sink_heard(void *argument, const struct feed_notice *notice)
{
	((struct model *)argument)->notices++;
}

static void sink_tick(void *argument)
{
	((struct model *)argument)->ticks++;
}

struct feed_sink model_sink(struct model *model)
{
	return (struct feed_sink){sink_position, sink_take, sink_detached, sink_attached, sink_heard, sink_tick, model};
}
