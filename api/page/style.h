/* SPDX-License-Identifier: Apache-2.0 */
/* The style sheet of the page: light and dark, for wide windows and for phones. */
#pragma once

extern const char page_style[];
