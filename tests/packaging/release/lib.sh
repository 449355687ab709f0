# shellcheck shell=bash
# What the tests of a release share: a git identity, and a server for the release's files.
# shellcheck source=tests/e2e/lib.sh
source tests/e2e/lib.sh

export GIT_CONFIG_GLOBAL=$scratch/gitconfig GIT_CONFIG_NOSYSTEM=1
export GIT_AUTHOR_NAME='release test' GIT_AUTHOR_EMAIL=release@localhost
export GIT_COMMITTER_NAME=$GIT_AUTHOR_NAME GIT_COMMITTER_EMAIL=$GIT_AUTHOR_EMAIL
git config --global safe.directory "$(pwd -P)" # in a container of a workflow, another user owns the clone
unset MAKEFLAGS MFLAGS MAKELEVEL VERSION HOMEPAGE RELEASE_URL INDEX_URL SIGNING_KEY OLD_SOURCES

# Serves $scratch/page with the certificate $scratch/page.crt, and sets $port.
serve() {
	mkdir "$scratch/page"
	openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=localhost -addext subjectAltName=DNS:localhost \
		-keyout "$scratch/page.key" -out "$scratch/page.crt" 2>/dev/null
	cat "$scratch/page.crt" "$scratch/page.key" >"$scratch/page.pem"
	python3 tests/packaging/release/serve.py "$scratch/page" "$scratch/page.pem" >"$scratch/port" 2>"$scratch/requests" &
	at_exit "kill $!"
	until_true 60 test -s "$scratch/port"
	# shellcheck disable=SC2034 # for the tests
	port=$(<"$scratch/port")
}
