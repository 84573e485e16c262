/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The graphs of the last hour as inline SVG: a bar for each minute, on a scale from 0. Minutes without a measurement
 * are hatched. Places from left to right are in percent, so a graph fits any width while its text keeps its size.
 */
#pragma once

#include "api/page/hour.h"
#include "api/page/html.h"

/* Writes the section with the graphs of saves, latency and lag. */
void graphs_put(struct html *html, const struct hour *hour);
