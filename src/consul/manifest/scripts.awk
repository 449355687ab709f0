# The scripts as C, without their comments, for include/consul/manifest/snapshot_pod.h: awk -f scripts.awk FILE...
BEGIN {
	print "#include \"consul/manifest/snapshot_pod.h\""
	print "#pragma GCC diagnostic ignored \"-Woverlength-strings\""
}
FNR == 1 {
	name = FILENAME
	sub(/.*\//, "", name)
	sub(/\.sh$/, "", name)
	printf "%sconst char snapshot_script_%s[] =\n", (NR > 1 ? ";\n" : ""), name
}
/^\t*(#|$)/ { next }
{
	gsub(/[\\"?]/, "\\\\&")
	gsub(/\t/, "\\t")
	printf "\t\"%s\\n\"\n", $0
}
END { print ";" }
