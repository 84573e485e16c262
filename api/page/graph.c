/* SPDX-License-Identifier: Apache-2.0 */
#include "api/page/graph.h"

enum {
	GRAPH_HEIGHT_PX = 88,
	GRAPH_BAR_PX_MIN = 2, /* so that a small value differs from none */
	GRAPH_NS_PER_US = 1000,
};
#define GRAPH_MINUTE_PERCENT (100.0 / HOUR_MINUTES)
#define GRAPH_BAR_SHARE 0.72 /* of the width of a minute */

struct graph {
	const char *id, *title, *meaning;
	const char *figure, *figure_words; /* about the whole hour */
	const char *(*format)(struct html *html, double value);
	double top_min; /* of the scale, so that a trifle does not fill the graph */
	struct graph_point {
		bool is_measured;
		double value;
	} points[HOUR_MINUTES]; /* by age */
};

/* ---- drawing ---- */

/* The smallest round number that no value exceeds. Its half is round, too. */
static double graph_top(const struct graph *graph)
{
	double largest = graph->top_min, power = 1, digit = 2;
	for (unsigned age = 0; age < HOUR_MINUTES; age++)
		if (graph->points[age].value > largest)
			largest = graph->points[age].value;
	while (10 * power < largest)
		power *= 10;
	while (digit * power < largest)
		digit += 2;
	return digit * power;
}

static double graph_left_percent(unsigned age)
{
	return (HOUR_MINUTES - 1 - age) * GRAPH_MINUTE_PERCENT;
}

/* One area for each run of minutes. */
static void graph_put_gaps(struct html *html, const struct graph *graph)
{
	unsigned run = 0;
	for (unsigned age = 0; age < HOUR_MINUTES; age++) {
		run = graph->points[age].is_measured ? 0 : run + 1;
		if (run != 0 && (age + 1 == HOUR_MINUTES || graph->points[age + 1].is_measured))
			html_put(html, "<rect class='gap' x='%.2f%%' width='%.2f%%' height='%d'/>\n",
			         graph_left_percent(age), run * GRAPH_MINUTE_PERCENT, GRAPH_HEIGHT_PX);
	}
}

static void graph_put_scales(struct html *html, const struct graph *graph, double top)
{
	for (int half = 0; half <= 2; half++) {
		int y = GRAPH_HEIGHT_PX - half * GRAPH_HEIGHT_PX / 2;
		html_put(html, "<line x2='100%%' y1='%d.5' y2='%d.5'/><text class='scale' x='-6' y='%d'>%s</text>\n", y,
		         y, y + 4, half != 0 ? graph->format(html, top * half / 2) : "0");
	}
	html_put(html,
	         "<g transform='translate(0 %d)'><text>−60 min</text><text x='50%%' text-anchor='middle'>−30 min</text>"
	         "<text x='100%%' text-anchor='end'>now</text></g>\n",
	         GRAPH_HEIGHT_PX + 17);
}

static void graph_put_bar(struct html *html, const struct graph *graph, unsigned age, double top)
{
	double value = graph->points[age].value, height = value / top * GRAPH_HEIGHT_PX;
	if (height < GRAPH_BAR_PX_MIN)
		height = GRAPH_BAR_PX_MIN;
	html_put(html,
	         "<rect class='bar%s' x='%.2f%%' y='%.1f' width='%.2f%%' height='%.1f' rx='1'>"
	         "<title>%s: %s</title></rect>\n",
	         age == 0 ? " open" : "", graph_left_percent(age) + GRAPH_MINUTE_PERCENT * (1 - GRAPH_BAR_SHARE) / 2,
	         GRAPH_HEIGHT_PX - height, GRAPH_MINUTE_PERCENT * GRAPH_BAR_SHARE, height,
	         age == 0 ? "this minute, so far" : arena_format(html->arena, "%u min ago", age),
	         graph->format(html, value));
}

static void graph_put(struct html *html, const struct graph *graph)
{
	double top = graph_top(graph);
	html_put(html,
	         "<figure id='%s' class='card'><figcaption><h3>%s</h3><p><b>%s</b> %s</p></figcaption>\n"
	         "<svg role='img' aria-label='%s' height='%d'>\n",
	         graph->id, graph->title, graph->figure, graph->figure_words, graph->meaning, GRAPH_HEIGHT_PX);
	graph_put_gaps(html, graph);
	graph_put_scales(html, graph, top);
	for (unsigned age = 0; age < HOUR_MINUTES; age++)
		if (graph->points[age].value > 0)
			graph_put_bar(html, graph, age, top);
	html_put(html, "</svg><small>%s</small></figure>\n", graph->meaning);
}

/* ---- the three graphs ---- */

static void graph_put_saves(struct html *html, const struct hour *hour)
{
	struct graph graph = {.id = "saves",
	                      .title = "Saves",
	                      .meaning = "Saves per minute, across the cluster",
	                      .figure = "–",
	                      .figure_words = "unknown",
	                      .format = html_count,
	                      .top_min = 10};
	double sum = 0;
	bool is_known = false;
	for (unsigned age = 0; age < HOUR_MINUTES; age++) {
		struct hour_minute minute = hour_minute(hour, age);
		graph.points[age] = (struct graph_point){minute.saw_cluster, (double)minute.saves};
		sum += (double)minute.saves;
		is_known = is_known || minute.saw_cluster;
	}
	if (is_known) {
		graph.figure = html_count(html, sum);
		graph.figure_words = "in total";
	}
	graph_put(html, &graph);
}

static double graph_mean_us(struct replica_latency latency)
{
	return latency.count != 0 ? (double)latency.sum_ns / (double)latency.count / GRAPH_NS_PER_US : 0;
}

static void graph_put_latency(struct html *html, const struct hour *hour)
{
	struct graph graph = {.id = "latency",
	                      .title = "Latency",
	                      .meaning = "Mean latency of saves on this node",
	                      .figure = "–",
	                      .figure_words = "no saves here",
	                      .format = html_duration,
	                      .top_min = 2000};
	struct replica_latency all = {0};
	for (unsigned age = 0; age < HOUR_MINUTES; age++) {
		struct hour_minute minute = hour_minute(hour, age);
		graph.points[age] = (struct graph_point){minute.is_sampled, graph_mean_us(minute.latency)};
		all.count += minute.latency.count;
		all.sum_ns += minute.latency.sum_ns;
	}
	if (all.count != 0) {
		graph.figure = html_duration(html, graph_mean_us(all));
		graph.figure_words = "on average";
	}
	graph_put(html, &graph);
}

static void graph_put_lag(struct html *html, const struct hour *hour)
{
	struct graph graph = {.id = "lag",
	                      .title = "Lag",
	                      .meaning = "Log entries by which the slowest reachable member is behind",
	                      .figure = "–",
	                      .figure_words = "unknown",
	                      .format = html_count,
	                      .top_min = 10};
	uint64_t largest = 0;
	bool is_known = false;
	for (unsigned age = 0; age < HOUR_MINUTES; age++) {
		struct hour_minute minute = hour_minute(hour, age);
		graph.points[age] = (struct graph_point){minute.saw_cluster, (double)minute.lag};
		largest = minute.lag > largest ? minute.lag : largest;
		is_known = is_known || minute.saw_cluster;
	}
	if (is_known) {
		graph.figure = html_count(html, (double)largest);
		graph.figure_words = "at most";
	}
	graph_put(html, &graph);
}

void graphs_put(struct html *html, const struct hour *hour)
{
	html_put(html, "<section><header><h2>The last hour</h2><small><svg class='legend' aria-hidden='true'>"
	               "<pattern id='hatch' width='5' height='5' patternUnits='userSpaceOnUse' "
	               "patternTransform='rotate(45)'><rect width='1' height='5'/></pattern>"
	               "<rect class='gap' width='100%%' height='100%%'/></svg> not measured</small></header>\n"
	               "<div class='graphs'>\n");
	graph_put_saves(html, hour);
	graph_put_latency(html, hour);
	graph_put_lag(html, hour);
	html_put(html, "</div></section>\n");
}
