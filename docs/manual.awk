# SPDX-License-Identifier: Apache-2.0
# Makes a manual page: awk -f manual.awk TABLES.c PAGE.in
#
# It copies the page, and replaces each of these lines by a list that it makes from the tables:
#   .\" table: flags SECTION     the rows of mountd/config/option_table.c in this section
#   .\" table: commands GROUP    the commands of cli/command_table.c in this group
#   .\" table: options           the options of cli/command_options.c
# It reads the source instead of running the program, so that a build for another architecture works.
#
# In a help text, an empty line begins a paragraph, an indented line is an example, and `this` is bold. "`this`:"
# begins a new line.

# Splits the C source of a row at its commas. Strings go to text[row, N], and all else to word[row, N].
function read_row(source,    field, token) {
	for (field = 1; match(source, /"([^"\\]|\\.)*"|,|[A-Za-z0-9_]+/); source = substr(source, RSTART + RLENGTH)) {
		token = substr(source, RSTART, RLENGTH)
		if (token == ",")
			field++
		else if (token ~ /^"/)
			text[rows, field] = text[rows, field] unquote(token)
		else
			word[rows, field] = token
	}
}

function unquote(literal) {
	literal = substr(literal, 2, length(literal) - 2)
	gsub(/\\n/, "\n", literal)
	gsub(/\\"/, "\"", literal)
	return literal
}

# Without this, roff prints hyphens and curly quotes, which a shell does not take.
function escape(line) {
	gsub(/-/, "\\-", line)
	gsub(/'/, "\\(aq", line)
	return line
}

function bold(words) {
	return "\\fB" escape(words) "\\fP"
}

function print_prose(line,    done, found, sentences, count, at) {
	for (done = ""; match(line, /`[^`]*`|--[a-z][a-z-]*/); line = substr(line, RSTART + RLENGTH)) {
		found = substr(line, RSTART, RLENGTH)
		gsub(/`/, "", found)
		done = done escape(substr(line, 1, RSTART - 1)) "\\%" bold(found)
	}
	count = split(done escape(line), sentences, /\. /)
	for (at = 1; at <= count; at++)
		print "\\&" sentences[at] (at < count ? "." : "")
}

function print_item(tag, help,    lines, count, at, is_example, was_example, has_gap) {
	print ".It Xo\n" tag "\n.Xc"
	count = split(help "\n", lines, "\n")
	for (at = 1; at <= count; at++) {
		is_example = sub(/^  /, "", lines[at])
		if (is_example != was_example)
			print is_example ? ".Bd -literal -offset 2n" : ".Ed"
		if (is_example) {
			print "\\&" escape(lines[at])
		} else if (lines[at] !~ /^(Examples?)?$/) {
			if (has_gap || was_example)
				print ".Pp"
			else if (lines[at] ~ /^`[^`]*`:/)
				print ".br"
			print_prose(lines[at])
		}
		was_example = is_example
		has_gap = lines[at] == ""
	}
}

function usage(name, argument) {
	return bold(name) (argument != "" ? "\\ \\fI" escape(argument) "\\fP" : "")
}

# ROW(id, name, argument, default, section, help)
function print_flag(row,    fallback) {
	fallback = text[row, 3] != "" && text[row, 4] != "" ? " (default " escape(text[row, 4]) ")" : ""
	print_item(usage("--" text[row, 2], text[row, 3]) fallback, text[row, 6])
}

# A command is {group, name, arguments, min, max, letters, summary, help}, and an option is
# {name, argument, letter, short name, offsetof(type, member), help}.
function takes(command, option) {
	return table[command] == "commands" && table[option] == "options" && length(word[option, 3]) == 1 &&
	       index(text[command, 6], word[option, 3]) != 0
}

function print_command(row,    tag, option) {
	tag = bold(text[row, 2])
	for (option = 1; option <= rows; option++)
		if (takes(row, option) && text[option, 1] != "--timeout") # nearly all commands have it
			tag = tag " [" usage(text[option, 1], text[option, 2]) "]"
	print_item(tag " \\fI" escape(text[row, 3]) "\\fP", sentence(text[row, 7]) "\n\n" text[row, 8])
}

function print_option(row,    short, takers, command) {
	short = word[row, 4] != "0" ? bold("-" word[row, 4]) ", " : ""
	for (command = 1; command <= rows; command++)
		if (takes(command, row) && text[command, 1] != "")
			takers = takers (takers == "" ? "\nCommands: `" : ", `") text[command, 2] "`"
	if (text[row, 7] == "")
		text[row, 7] = "the same as " text[row - 1, 1]
	print_item(short usage(text[row, 1], text[row, 2]), sentence(text[row, 7]) (takers != "" ? takers "." : ""))
}

function sentence(words) {
	return toupper(substr(words, 1, 1)) substr(words, 2) "."
}

function read_line(line,    words, file) {
	split(line, words, /[ "]+/)
	if (source != "" && line ~ /^(    (ROW\(|\{)|\};)/) {
		table[++rows] = kind
		read_row(source)
		source = ""
	}
	if (line ~ /^const struct .*\{$/)
		kind = words[3] == "option_row" ? "flags" : words[3] == "command" ? "commands" : "options"
	else if (line ~ /^\};/)
		kind = ""
	else if (kind != "" && words[1] == "#include") {
		# The included rows are in the table's own directory.
		file = FILENAME
		sub(/.*\//, "", words[2])
		sub(/[^\/]*$/, words[2], file)
		while ((getline line < file) > 0)
			if (line ~ /^ /)
				read_line(line)
	} else if (kind != "")
		source = source line
}

FILENAME ~ /\.c$/ {
	read_line($0)
	next
}

$1 == ".\\\"" && $2 == "table:" {
	part = $4 ($5 != "" ? " " $5 : "")
	print ".Bl -tag -width 4n"
	for (row = 1; row <= rows; row++)
		if (table[row] == $3 && $3 == "flags" && word[row, 5] == part)
			print_flag(row)
		else if (table[row] == $3 && $3 == "commands" && text[row, 1] == part)
			print_command(row)
		else if (table[row] == $3 && $3 == "options")
			print_option(row)
	print ".El"
	next
}

{ print }
