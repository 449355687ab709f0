# A file of reference/ as a table in C: awk -v table=findings|cures|glossary|commands -f entries.awk FILE
# With -v ids=1, the header with enum finding_id or enum cure_id instead of the table. Findings and cures come from one file.
#
#     # Heading       for readers of the file only, as is all text before the first entry
#     ## Heading      begins an entry; the top of each file says what its headings are made of
#     <!-- classes: A B -->  of a finding, in the line below its heading; "none" if it has no class
#     a paragraph     its lines are joined, and the program wraps them; a line that ends in \ ends there
#         code        indented by four spaces; kept as it is
#     ### NAME: TITLE of a finding: begins a cure, which is also a part of the finding's text
#     ### Examples    of a command: code up to the next entry, which help shows without the indent
#
# Anything else is an error.

function fail(line, message) {
	print FILENAME ":" line ": " message > "/dev/stderr"
	failed = 1
	exit 1
}

function quoted(string) {
	if (string == "")
		return "NULL"
	gsub(/[\\"?]/, "\\\\&", string)
	gsub(/\n/, "\\n", string)
	return "\"" string "\""
}

function name(word) {
	if (word in names)
		fail(NR, word " has an entry already")
	names[word] = 1
	return quoted(word)
}

function constant(prefix, word) {
	gsub(/-/, "_", word)
	return prefix toupper(word)
}

# The members of a row that its heading gives.
function members(heading,    title, words, count) {
	title = quoted(substr(heading, index(heading, ": ") + 2))
	count = split(substr(heading, 1, index(heading, ": ") - 1), words, /[ (),]+/)
	if (has_findings && heading ~ /^CON[0-9][0-9][0-9] [a-z-]+ \((info|warning|degraded|critical)\): ./)
		return constant("FINDING_", words[2]) ", " name(words[1]) ", " name(words[2]) ", SEVERITY_" toupper(words[3]) ", " title
	if (table == "glossary" && heading ~ /^[a-z_-]+(, [a-z_-]+)?: ./)
		return name(words[1]) ", " (count == 2 ? name(words[2]) : "NULL") ", " title
	if (table == "commands" && heading ~ /^[a-z-]+( [a-z-]+)?$/)
		return name(heading)
	fail(NR, "this heading does not have the form that the top of the file describes")
}

function emit(fields, string) {
	if (ids)
		print "\t" substr(fields, 1, index(fields, ","))
	else
		print "\t{ " fields ", " quoted(string) (table == "commands" && part == "text" ? ", NULL" : "") " },"
}

function end_cure(    body) {
	if (cure_row == "")
		return
	body = substr(text, cure_start)
	sub(/^\n+/, "", body)
	if (body == "")
		fail(cure_line, "this cure has no text")
	if (table == "cures")
		emit(cure_row, body)
	cure_row = ""
}

function begin_cure(heading,    word, title) {
	if (heading !~ /^[a-z][a-z0-9-]+: ./)
		fail(NR, "the heading of a cure has the form NAME: TITLE")
	end_cure()
	word = substr(heading, 1, index(heading, ": ") - 1)
	title = substr(heading, index(heading, ": ") + 2)
	cure_row = constant("CURE_", word) ", " name(word) ", " quoted(title)
	cure_line = NR
	gap = "\n\n"
	add("-- " title " --", "\n\n")
	cure_start = length(text) + 1
}

# The page of a finding with the class one-cure is a cure too. Its row has the finding's name, and no text.
function page_cure(    field) {
	split(row, field, ", ")
	return "CURE_" substr(field[1], length("FINDING_") + 1) ", " field[3] ", NULL"
}

function end_entry() {
	end_cure()
	if (part == "examples" && text == "")
		fail(entry_line, "this entry has no example below its heading Examples")
	if (part == "text" && text == "")
		fail(entry_line, "this entry has no text")
	if (part != "" && table != "cures")
		emit(row, text)
	if (part != "" && table == "cures" && row ~ /CLASS_ONE_CURE/)
		emit(page_cure(), "")
	part = text = ""
}

# after: what stands between this line and the next one, unless that is code or follows an empty line.
function add(line, after) {
	text = text (text == "" ? "" : gap) line
	gap = after
}

BEGIN {
	header["findings"] = "consul/health/finding.h"
	header["cures"] = "consul/health/cure.h"
	header["glossary"] = "consul/health/finding.h"
	header["commands"] = "cmd/cmd.h"
	array["findings"] = "struct finding_kind finding_kinds"
	array["cures"] = "struct cure cures"
	array["glossary"] = "struct glossary_word glossary"
	array["commands"] = "struct command_help cmd_help_texts"
	has_findings = table == "findings" || table == "cures"
	if (ids) {
		noun = substr(table, 1, length(table) - 1)
		print "#pragma once\nenum " noun "_id {\n\t" toupper(noun) "_NONE,"
	} else {
		print "#include <stddef.h>"
		print "#include \"" header[table] "\""
		print "#pragma GCC diagnostic ignored \"-Woverlength-strings\""
		print "const " array[table] "[] = {"
	}
}
has_findings && entry_line && NR == entry_line + 1 {
	if ($0 !~ /^<!-- classes:( [a-z-]+)+ -->$/)
		fail(NR, "this line must give the classes of the finding")
	for (i = 3; i < NF; i++)
		row = row (i == 3 ? ", " : " | ") constant("CLASS_", $i)
	next
}
/^# / && part != "examples" {
	end_entry()
	next
}
/^## / {
	end_entry()
	row = members(substr($0, 4))
	entry_line = NR
	part = "text"
	next
}
/^### Examples$/ && table == "commands" && part == "text" {
	row = row ", " quoted(text)
	text = ""
	part = "examples"
	next
}
/^### / && has_findings && part == "text" {
	begin_cure(substr($0, 5))
	next
}
/^$/ {
	gap = "\n\n"
	next
}
/^#/ { fail(NR, "this heading is not expected here") }
!entry_line { next }
part == "" { fail(NR, "this text belongs to no entry") }
/\t| $/ { fail(NR, "this line has a tab, or a space at its end") }
/^    / {
	if (gap == " ")
		gap = "\n"
	add(part == "examples" ? substr($0, 5) : $0, "\n")
	next
}
/^ / || part == "examples" { fail(NR, "code and examples are indented by four spaces") }
/\\$/ {
	add(substr($0, 1, length($0) - 1), "\n")
	next
}
{ add($0, " ") }
END {
	if (failed)
		exit 1
	if (!entry_line)
		fail(NR, "there is no entry")
	end_entry()
	print (ids ? "};" : "\t{ 0 },\n};")
}
