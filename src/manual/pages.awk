# The pages as C, for include/cmd/cli/manual.h: awk -f pages.awk PAGE.md...
BEGIN {
	print "#include \"cmd/cli/manual.h\""
	print "#pragma GCC diagnostic ignored \"-Woverlength-strings\""
	print "const struct manual_page manual_pages[] = {"
}
FNR == 1 {
	name = FILENAME
	sub(/.*\//, "", name)
	sub(/\.md$/, "", name)
	printf "%s\t{ \"%s\",\n", (NR > 1 ? "\t},\n" : ""), name
}
{
	gsub(/[\\"?]/, "\\\\&")
	printf "\t  \"%s\\n\"\n", $0
}
END { print "\t},\n\t{ 0 },\n};" }
