# Prints the files of texts/ as a C table, for include/cmd/cli/manual.h: awk -f texts.awk FILE...
BEGIN {
	print "#include \"cmd/cli/manual.h\""
	print "#pragma GCC diagnostic ignored \"-Woverlength-strings\""
	print "const struct manual_page client_texts[] = {"
}
FNR == 1 {
	name = FILENAME
	sub(/.*\//, "", name)
	sub(/\.[a-z]+$/, "", name)
	printf "%s\t{ \"%s\",\n", (NR > 1 ? "\t},\n" : ""), name
}
{
	gsub(/[\\"?]/, "\\\\&")
	printf "\t  \"%s\\n\"\n", $0
}
END { print "\t},\n\t{ 0 },\n};" }
