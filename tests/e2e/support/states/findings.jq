# Judges the output of `health -o json` for states.sh, which sets $cause, $advice (a pattern), $also and $above.

# These warnings are about how the test's servers are configured, and are true before any fault.
def is_configuration: .code | test("CON(115|412|50[1347]|516)");

# These findings report that a server is starting, stopping, out of contact or logging errors, which can happen on the way to
# any fault.
def is_symptom: .code | test("CON(10[15789]|110|136|201|207|30[1-4]|40[124-9]|41[013]|512)");

# These commands change nothing.
def only_investigates: .command // "" | test("^$|^kubectl (get|describe|logs|consul (explain|health|history|logs)) [^&]*$");

def has_expected_advice: .command // "" | test($advice);

def root($findings): if .consequenceOf then $findings[.consequenceOf] else . end;

# The screen starts with the root cause of an active fault, or else of a warning, or else with the notes.
def first_finding:
	.findings as $findings | [
		(.findings[] | select(.severity == "critical" or .severity == "degraded" or .clientFault)),
		(.findings[] | select(.severity == "warning" and (is_configuration | not))),
		(.findings[] | select(.code == $cause))
	] | map(root($findings) | select(.code | inside($above) | not))[0];

def names_the_cause: first_finding | .code == $cause and has_expected_advice;

# Returns a line with the code and the command of each finding that the state does not explain. Before health has the evidence
# for the cause, it may report a symptom, but must not advise another change than the expected one.
def wrong_causes:
	.findings | map(
		select(.consequenceOf == null and .severity != "info" and (is_configuration | not)) |
		select(.code | inside($also) | not) |
		select((.code == $cause or is_symptom) and (only_investigates or has_expected_advice) | not) |
		"\(.code) \(.command)\n") | add // "";

# After a cure, the state's finding and the others that report errors or failing clients must be gone. A recent restart stays.
def is_quiet:
	all(.findings[]; .code != $cause and (.code | test("CON(119|13[56]|205|313|322|52[68]|530|60[125-9]|61)") | not));

# Returns a line for each change by the plugin that a finding recommends, as a dry run. `recover` is a dry run by default.
def recommended_changes:
	[.findings[] | .command, .permanentCommand | strings |
		select(test("^kubectl consul (deploy|upgrade|rotate|scale|reap|restart|replace|recover|snapshot restore) ")) |
		if test("^kubectl consul recover|--dry-run") then . else . + " --dry-run" end] | unique | map(. + "\n") | add // "";
