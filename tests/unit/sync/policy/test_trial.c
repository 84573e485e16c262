/* SPDX-License-Identifier: Apache-2.0 */
/* What a check that fails, or hangs until its timeout, still lets through. */
#include "tests/unit/unit.h"

#include <sys/stat.h>

#include "sync/policy/earlier.h"
#include "sync/policy/trial.h"

enum { FILES_MAX = 2 };

/* A path in which one side has changed the files. The check hangs on the word "hang", and fails on "typo". */
struct file {
	const char *name, *old, *new; /* NULL: there is no such file */
	const char *earlier;
	bool was_missing, is_pulled;
};

struct path {
	enum step step;
	const char *unsynced; /* what the check reads besides the files */
	struct names names;
	unsigned runs;
	struct file files[FILES_MAX];
};

static const char *path_content(const struct path *path, const struct name *name, enum side side)
{
	for (const struct file *file = path->files; file < path->files + FILES_MAX && file->name != NULL; file++)
		if (strcmp(file->name, name->text) == 0)
			return (side == SIDE_CLUSTER) == (path->step == STEP_APPLY) ? file->new : file->old;
	return NULL;
}

static enum err path_read(struct source *path, const struct name *name, enum side side, struct arena *arena,
                          struct bytes *ret_content, struct problem *ret_problem)
{
	*ret_content = bytes_of_string(path_content((struct path *)path, name, side) ?: "");
	return ERR_OK;
}

static enum err path_check(void *argument, const struct trial *trial, struct shell_result *ret_result,
                           struct problem *ret_problem)
{
	struct path *path = argument;
	struct arena *arena = path->names.arena;
	const char *all = path->unsynced ?: "";
	FOR_EACH_NAME(name, &path->names) {
		const char *text =
		    path_content(path, name, trial_shows_cluster(trial, name) ? SIDE_CLUSTER : SIDE_LOCAL);
		if (name_is_partial(name))
			text = arena_dup_string(arena, name->decision.partial.content);
		all = arena_format(arena, "%s%s", all, text ?: "");
	}
	path->runs++;
	*ret_result = (struct shell_result){.failure = strstr(all, "typo") != NULL ? "exited with status 1" : NULL};
	if (strstr(all, "hang") != NULL)
		*ret_result = (struct shell_result){.failure = "timed out after 60 s", .timed_out = true};
	return ERR_OK;
}

static char *no_sudoers(struct arena *arena)
{
	return arena_format(arena, "%s", "");
}

static bool any_owner(struct source *source, const char *owner)
{
	return true;
}

static struct version version_of(const char *content)
{
	struct version version = {.mode = content != NULL ? S_IFREG | 0644 : 0, .owner = "root:root"};
	if (content != NULL)
		version_set_content(&version, bytes_of_string(content));
	return version;
}

static void path_add(struct path *path, const struct file *file)
{
	struct name *name = names_get(&path->names, file->name);
	const struct version earlier = version_of(file->earlier);
	enum side from = path->step == STEP_APPLY ? SIDE_CLUSTER : SIDE_LOCAL;
	name->base = name->at[side_other(from)] = version_of(file->old);
	name->at[from] = version_of(file->new);
	name->facts.access = strcmp(file->name, "/keys") == 0 ? ACCESS_KEYS : ACCESS_NONE;
	name->saved.was_missing = file->was_missing;
	earlier_add(name, &earlier, from);
	name->decision.step = path->step;
	name->decision.is_chosen = file->is_pulled;
	name->decision.is_revocation = name_controls_access(name) && file->new == NULL;
}

/* `wanted` lists the files that are let through. Returns how often the check has run. */
static unsigned lets_through(struct path path, const char *wanted)
{
	AUTO_ARENA struct arena arena = {0};
	const struct questions questions = {.read = path_read, .sudoers = no_sudoers, .has_owner = any_owner};
	const struct synced synced = {.path = "/etc/app", .key = "/app"};
	struct state state = {0};
	const struct policy policy = {.synced = &synced,
	                              .state = &state,
	                              .names = &path.names,
	                              .arena = &arena,
	                              .ask = &questions,
	                              .source = (struct source *)&path};
	struct checker checker = {.run = path_check, .argument = &path};
	struct problem problem;
	const char *passed = "";
	path.names.arena = &arena;
	struct name *top = names_get(&path.names, "/");
	top->base = top->at[SIDE_LOCAL] = top->at[SIDE_CLUSTER] =
	    (struct version){.mode = S_IFDIR | 0755, .owner = "root:root"};
	for (size_t at = 0; at < FILES_MAX && path.files[at].name != NULL; at++)
		path_add(&path, &path.files[at]);
	assert_int_equal(trial_check(&policy, path.step, &checker, &problem), ERR_OK);
	FOR_EACH_NAME(name, &path.names) {
		if (name->decision.step == path.step)
			passed = arena_format(
			    &arena, "%s%s=%s", passed, name->text,
			    name_is_partial(name) ? arena_dup_string(&arena, name->decision.partial.content) : "new ");
	}
	names_fini(&path.names);
	assert_string_equal(passed, wanted);
	return path.runs;
}

#define ANNA "ssh-ed25519 AAAAanna anna\n"
#define BERT "ssh-ed25519 AAAAbert bert\n"

static void a_check_that_always_hangs_holds_no_revocation(void **state)
{
	for (enum step step = STEP_PUBLISH; step <= STEP_APPLY; step++) {
		lets_through((struct path){step, "hang", .files = {{"/keys", ANNA BERT, .new = ANNA}}}, "/keys=new ");
		lets_through(
		    (struct path){step, "hang", .files = {{"/keys", ANNA, .new = NULL}, {"/main", "1", .new = "2"}}},
		    "/keys=new ");
	}
}

static void a_change_that_makes_the_check_hang_holds_no_revocation(void **state)
{
	for (enum step step = STEP_PUBLISH; step <= STEP_APPLY; step++)
		lets_through((struct path){step, "",
		                           .files = {{"/keys", ANNA BERT, .new = ANNA}, {"/main", "1", .new = "hang"}}},
		             "/keys=new ");
	lets_through((struct path){STEP_APPLY, "", .files = {{"/keys", ANNA BERT, .new = ANNA "hang\n"}}},
	             "/keys=" ANNA);
}

/* Further runs would only delay the next round, which may bring a revocation. */
static void a_check_that_hangs_holds_other_changes_after_one_run(void **state)
{
	const struct path path = {STEP_APPLY, "hang",
	                          .files = {{"/keys", ANNA, .new = ANNA BERT}, {"/main", "1", .new = "2"}}};
	assert_int_equal(lets_through(path, ""), 1);
}

static void a_check_that_already_fails_excuses_the_way_back(void **state)
{
	const struct file undone = {"/main", "2", "1", .earlier = "1"};
	lets_through((struct path){STEP_APPLY, "typo", .files = {undone}}, "/main=new ");
	lets_through((struct path){STEP_APPLY, "hang", .files = {undone}}, "/main=new ");
	lets_through((struct path){STEP_APPLY, "typo", .files = {{"/added", "1", NULL, .was_missing = true}}},
	             "/added=new ");
	lets_through((struct path){STEP_APPLY, "typo", .files = {{"/keys", ANNA, ANNA BERT, .earlier = ANNA BERT}}},
	             "/keys=new ");
}

static void nothing_else_counts_as_the_way_back(void **state)
{
	const struct file undone = {"/main", "2", "1", .earlier = "1"};
	lets_through((struct path){STEP_APPLY, "typo", .files = {undone, {"/other", "1", .new = "2"}}}, "");
	lets_through((struct path){STEP_APPLY, "typo", .files = {{"/main", "1", .new = NULL}}}, "");
	lets_through((struct path){STEP_PUBLISH, "typo", .files = {undone}}, "");
	lets_through((struct path){STEP_APPLY, "", .files = {{"/main", "2", "typo", .earlier = "typo"}}}, "");
	lets_through(
	    (struct path){STEP_APPLY, "typo", .files = {{"/keys", ANNA, ANNA "hang\n", .earlier = ANNA "hang\n"}}}, "");
}

static void a_pull_is_held_only_by_its_own_files(void **state)
{
	const struct file good = {"/main", "1", "2", .is_pulled = true},
	                  bad = {"/main", "1", "typo", .is_pulled = true};
	lets_through((struct path){STEP_APPLY, "", .files = {good, {"/other", "1", .new = "typo"}}}, "/main=new ");
	lets_through((struct path){STEP_APPLY, "", .files = {bad, {"/other", "1", .new = "2"}}}, "");
	lets_through((struct path){STEP_APPLY, "", .files = {bad, {"/keys", ANNA BERT, .new = ANNA}}}, "/keys=new ");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_check_that_always_hangs_holds_no_revocation),
	    cmocka_unit_test(a_change_that_makes_the_check_hang_holds_no_revocation),
	    cmocka_unit_test(a_check_that_hangs_holds_other_changes_after_one_run),
	    cmocka_unit_test(a_check_that_already_fails_excuses_the_way_back),
	    cmocka_unit_test(nothing_else_counts_as_the_way_back),
	    cmocka_unit_test(a_pull_is_held_only_by_its_own_files),
	};
	return UNIT_RUN(tests);
}
