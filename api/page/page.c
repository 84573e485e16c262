/* SPDX-License-Identifier: Apache-2.0 */
#include "api/page/page.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/page/graph.h"
#include "api/page/html.h"
#include "api/page/style.h"
#include "base/base64.h"
#include "base/calendar.h"
#include "base/clock.h"
#include "replica/census/record.h"

enum { PAGE_REFRESH_S = 15 };

/* A circle with a tick, a triangle with an exclamation mark, an octagon with a cross: no level needs its colour. */
#define PAGE_SIGN(shape, mark)                                                                                         \
	"<svg class='sign' viewBox='0 0 16 16' aria-hidden='true'><path d='" shape "'/><path d='" mark "'/></svg>"
static const char *const page_signs[] = {
    [FINDING_OK] = PAGE_SIGN("M8 .5a7.5 7.5 0 0 0 0 15a7.5 7.5 0 0 0 0-15", "M4.8 8.3l2.2 2.2l4.2-4.6"),
    [FINDING_WARN] =
        PAGE_SIGN("M6.7 1.5q1.3-1.8 2.6 0l6.3 11.3q.8 2.2-1.4 2.2H1.8q-2.2 0-1.4-2.2", "M8 5.3v3.8M8 12v.1"),
    [FINDING_ERROR] = PAGE_SIGN("M5 .5h6L15.5 5v6L11 15.5H5L.5 11V5", "M5.5 5.5l5 5m0-5l-5 5"),
};

static int64_t page_seconds(int64_t time_ns)
{
	return time_ns / (int64_t)CLOCK_NS_PER_S;
}

static void page_put_head(struct html *html, const struct replica_status *status, const struct findings *findings)
{
	const char *name = html_text(html, status->name);
	html_put(html,
	         "<!DOCTYPE html>\n<html lang='en'><head><meta charset='utf-8'>\n"
	         "<meta name='viewport' content='width=device-width,initial-scale=1'>\n"
	         "<meta http-equiv='refresh' content='%d'>\n<title>%s · etcfs on %s</title>\n<style>%s</style></head>\n"
	         "<body><header><p><b>etcfs</b> on <bdi>%s</bdi></p><small>%s</small></header>\n<main>\n",
	         PAGE_REFRESH_S, finding_level_name(findings->level), name, page_style, name,
	         calendar_utc("%Y-%m-%d %H:%M:%S UTC", page_seconds(status->now_ns)).text);
}

static void page_put_foot(struct html *html, const struct replica_status *status)
{
	html_put(html,
	         "</main>\n<footer>Cluster %016" PRIx64 " · revision %" PRId64
	         " · reloads every %d s · <a href='metrics'>metrics</a></footer></body></html>\n",
	         status->cluster_id, status->revision, PAGE_REFRESH_S);
}

/* ---- verdict and findings ---- */

static void page_put_verdict(struct html *html, const struct findings *findings)
{
	const char *level = finding_level_name(findings->level);
	html_put(html, "<div id='verdict' class='%s'>%s<div><h1>%s</h1><p>%s</p></div></div>\n", level,
	         page_signs[findings->level], level, html_text(html, findings->summary));
}

static void page_put_finding(struct html *html, const struct finding *finding)
{
	const char *level = finding_level_name(finding->level);
	html_put(html, "<li class='%s'><span class='level'>%s %s</span><p>%s</p><p>What to do: %s</p></li>\n", level,
	         page_signs[finding->level], level, html_text(html, finding->text), html_text(html, finding->remedy));
}

static void page_put_findings(struct html *html, const struct findings *findings)
{
	if (findings->count == 0)
		return;
	html_put(html, "<ul id='findings' class='card' aria-label='Findings'>\n");
	for (size_t at = 0; at < findings->count && at < PAGE_FINDINGS_MAX; at++)
		page_put_finding(html, &findings->all[at]);
	if (findings->count > PAGE_FINDINGS_MAX)
		html_put(html, "<li><p>and %zu more; run <code>etcfs health</code> to see them all</p></li>\n",
		         findings->count - PAGE_FINDINGS_MAX);
	html_put(html, "</ul>\n");
}

/* ---- the quota ---- */

static void page_put_quota(struct html *html, const struct replica_status *status, const struct findings *findings)
{
	double used_bytes = (double)status->used_bytes, quota_bytes = (double)findings->quota_bytes;
	html_put(html, "<section id='quota'><header><h2>Quota</h2><p>%s", html_size(html, used_bytes));
	if (quota_bytes == 0) {
		html_put(html, " used, no limit</p></header></section>\n");
		return;
	}
	double percent = 100 * used_bytes / quota_bytes;
	html_put(html,
	         " of %s used (%" PRIu64 " %%)</p></header>\n"
	         "<svg aria-hidden='true'><rect class='bar' width='%.1f%%' height='100%%'/></svg></section>\n",
	         html_size(html, quota_bytes), (uint64_t)percent, percent);
}

/* ---- backups and certificates ---- */

static void page_put_dates(struct html *html, const struct replica_status *status, const struct findings *findings)
{
	int64_t now_s = page_seconds(status->now_ns), expiry_s = findings->first_expiry_s;
	const char *backup = findings->backup_s == 0 ? "none reported"
	                                             : arena_format(html->arena, "%s ago",
	                                                            html_age(html, MAX(now_s - findings->backup_s, 0)));
	if (status->observing == NULL)
		html_put(html, "<section id='backup'><header><h2>Last backup</h2><p>%s</p></header></section>\n",
		         backup);
	if (expiry_s != 0)
		html_put(html,
		         "<section id='expiry'><header><h2>Next certificate to expire</h2>"
		         "<p>on <bdi>%s</bdi>: %s %s%s (%s)</p></header></section>\n",
		         html_text(html, findings->first_to_expire), expiry_s > now_s ? "expires in" : "expired",
		         html_age(html, llabs(expiry_s - now_s)), expiry_s > now_s ? "" : " ago",
		         calendar_utc("%Y-%m-%d", expiry_s).text);
}

/* ---- members ---- */

/* Voters come first, then the members that need attention, so that a long list does not hide them. */
static int page_member_rank(const struct replica_member_status *member)
{
	if (member->is_voter)
		return 0;
	return member->caught_up && !member->is_late ? 2 : 1;
}

static int page_member_compare(const void *one, const void *other)
{
	const struct replica_member_status *left = one, *right = other;
	int order = page_member_rank(left) - page_member_rank(right);
	return order != 0 ? order : strverscmp(left->name, right->name);
}

static const char *page_member_state(struct html *html, const struct replica_member_status *member, int64_t now_ns)
{
	if (member->reachable)
		return "reachable";
	if (member->heard_ns == 0)
		return "unreachable";
	return arena_format(html->arena, "unreachable for %s", html_age(html, page_seconds(now_ns - member->heard_ns)));
}

static const char *page_member_role(const struct replica_member_status *member)
{
	if (member->reads_only)
		return "read-only";
	if (member->reachable)
		return member->role;
	return member->is_voter ? "voter" : "learner";
}

static const char *page_member_sync(struct html *html, const struct replica_member_status *member)
{
	const struct replica_vitals *vitals = &member->vitals;
	const struct {
		bool holds;
		const char *text;
	} states[] = {
	    {vitals->sync_is_stopped, "stopped"},           {vitals->failed_checks != 0, "check failed"},
	    {vitals->failed_reloads != 0, "reload failed"}, {vitals->held_files != 0, "files on hold"},
	    {vitals->sync_behind_s != 0, "behind"},         {vitals->paused_paths != 0, "paused"},
	    {vitals->kept_files != 0, "edits overridden"},
	};
	const char *text = NULL;
	if (!member->reachable)
		return "–";
	for (size_t at = 0; at < sizeof states / sizeof *states; at++)
		if (states[at].holds)
			text =
			    text != NULL ? arena_format(html->arena, "%s, %s", text, states[at].text) : states[at].text;
	if (text != NULL)
		return arena_format(html->arena, "<span class='WARN'>%s %s</span>", page_signs[FINDING_WARN], text);
	return vitals->synced_paths != 0 ? "in sync" : "–";
}

static void page_put_member(struct html *html, const struct replica_member_status *member, int64_t now_ns)
{
	enum finding_level level = member->reachable ? FINDING_OK : FINDING_ERROR;
	/* A member that was added and has never started has only an id. */
	const char *name = member->name[0] != '\0' ? member->name : arena_format(html->arena, "%" PRIx64, member->id);
	html_put(html,
	         "<tr class='%s%s'><td><bdi>%s</bdi>%s</td><td class='state'>%s %s</td><td>%s</td>"
	         "<td class='lag'>%s</td><td class='sync'>%s</td><td><bdi>%s</bdi></td></tr>\n",
	         finding_level_name(level), member->reachable ? "" : " silent", html_text(html, name),
	         member->self ? " <small>this node</small>" : "", page_signs[level],
	         page_member_state(html, member, now_ns), html_text(html, page_member_role(member)),
	         member->heard_ns != 0 ? html_count(html, (double)member->lag) : "–", page_member_sync(html, member),
	         member->version[0] != '\0' ? html_text(html, member->version) : "–");
}

static void page_put_members(struct html *html, const struct replica_status *status)
{
	size_t count = status->member_count, reachable = 0;
	if (count == 0) /* a joiner knows none yet */
		return;
	struct replica_member_status *members = arena_zero(html->arena, count, sizeof *members);
	memcpy(members, status->members, count * sizeof *members);
	qsort(members, count, sizeof *members, page_member_compare);
	for (size_t at = 0; at < count; at++)
		reachable += members[at].reachable;
	html_put(html,
	         "<section id='members'><header><h2>Members</h2><p>%zu of %zu reachable</p></header>\n"
	         "<div class='card'><table><thead><tr><th>Name</th><th>State</th><th>Role</th><th class='lag'>Lag</th>"
	         "<th>Sync</th><th>Version</th></tr></thead><tbody>\n",
	         reachable, count);
	for (size_t at = 0; at < count; at++)
		page_put_member(html, &members[at], status->now_ns);
	html_put(html, "</tbody></table></div></section>\n");
}

/* ---- the observers of the cluster ---- */

static void page_put_group(struct html *html, const struct census_group *group)
{
	const char *troubles = group->overflows ? "some uncounted" : "";
	uint32_t present = group->count - group->flagged[CENSUS_GONE];
	for (enum census_flag flag = 0; flag < CENSUS_FLAGS; flag++)
		if (group->flagged[flag] != 0)
			troubles =
			    arena_format(html->arena, "%s%s%" PRIu32 " %s", troubles, troubles[0] != '\0' ? ", " : "",
			                 group->flagged[flag], census_flag_name(flag));
	enum finding_level level = troubles[0] != '\0' ? FINDING_WARN : FINDING_OK;
	html_put(html,
	         "<tr class='%s'><td><bdi>%s</bdi></td><td class='state'>%s %" PRIu32 " of %" PRIu32 "</td><td>%s</td>"
	         "<td class='lag'>%s</td><td>%s</td></tr>\n",
	         finding_level_name(level), html_text(html, group->profile), page_signs[level], present, group->count,
	         group->zone[0] != '\0' ? html_text(html, group->zone) : "–",
	         present != 0 ? html_age(html, group->age_ms / (int64_t)CLOCK_MS_PER_S) : "–",
	         troubles[0] != '\0' ? html_text(html, troubles) : "–");
}

static void page_put_groups(struct html *html, const struct replica_status *status)
{
	if (status->group_count == 0)
		return;
	html_put(html, "<section id='observers'><header><h2>Observers</h2></header>\n"
	               "<div class='card'><table><thead><tr><th>Profile</th><th>Reporting</th><th>Zone</th><th "
	               "class='lag'>Age</th><th>Problems</th></tr></thead><tbody>\n");
	for (size_t at = 0; at < status->group_count; at++)
		page_put_group(html, &status->groups[at]);
	html_put(html, "</tbody></table></div></section>\n");
}

/* ---- the whole ---- */

enum err page_write(const struct replica_status *status, const struct findings *findings, const struct hour *hour,
                    struct buffer *buffer)
{
	AUTO_ARENA struct arena arena = {0};
	struct html html = {.buffer = buffer, .arena = &arena};
	page_put_head(&html, status, findings);
	page_put_verdict(&html, findings);
	page_put_findings(&html, findings);
	if (status->observing == NULL) {
		graphs_put(&html, hour);
		page_put_quota(&html, status, findings);
	}
	page_put_dates(&html, status, findings);
	page_put_members(&html, status);
	page_put_groups(&html, status);
	page_put_foot(&html, status);
	return html.err;
}

const char *page_headers(struct arena *arena)
{
	uint8_t hash[SHA256_DIGEST_LENGTH];
	SHA256((const uint8_t *)page_style, strlen(page_style), hash);
	char *text = arena_zero(arena, base64_text_size(sizeof hash) + 1, 1);
	base64_write(bytes_of(hash, sizeof hash), text);
	return arena_format(arena,
	                    "Content-Security-Policy: default-src 'none'; style-src 'sha256-%s'; base-uri 'none'; "
	                    "form-action 'none'; frame-ancestors 'none'\r\n"
	                    "X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n",
	                    text);
}
