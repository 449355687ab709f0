# shellcheck shell=bash
# How each library is built: build_NAME in its unpacked source, into $ROOT/{include,lib}, with $ROOT/bin/cc and the
# flags below. Only what the program uses: see src/kube/rest for libcurl, src/consul/*/certificate*.c for
# OpenSSL. Nothing of what is built depends on the directory it was built in.

JOBS=$(nproc)

# Sections, so that the linker can leave out what nobody calls; the same hardening as the program's. Nothing unwinds the
# stack on Linux; for arm64 gcc needs both flags to leave the tables out.
library_flags() {
	local more=
	[[ $PLATFORM != linux-* ]] || more='-fstack-clash-protection -fno-asynchronous-unwind-tables -fno-unwind-tables'
	echo "-O2 -g0 -fPIE -ffunction-sections -fdata-sections -fstack-protector-strong $more" \
		"-fno-common -ffile-prefix-map=$WORK=. -ffile-prefix-map=$ROOT=."
}

# The small libraries need no build system: an archive of some files, compiled in parallel.
archive() { # LIBRARY FLAG... -- FILE...
	local library=$1 flags=()
	shift
	while [[ $1 != -- ]]; do flags+=("$1") && shift; done
	shift
	# shellcheck disable=SC2046 # flags are words
	printf '%s\n' "$@" |
		xargs -P "$JOBS" -I{} sh -c 'source=$1 && shift && exec "$@" -c -o "${source%.c}.o" "$source"' sh {} \
			"$ROOT/bin/cc" $(library_flags) "${flags[@]}"
	"$ROOT/bin/ar" rcsD "$ROOT/lib/$library" "${@/%.c/.o}"
}

# The headers of the kernel are the distribution's; OpenSSL wants them.
build_musl() {
	local kernel=/usr/include directory
	[[ $ARCH == amd64 ]] || kernel=/usr/$TRIPLE/include
	CC=${CROSS}gcc CFLAGS="$(library_flags) -fPIC" CROSS_COMPILE=$CROSS ./configure --prefix="$ROOT" \
		--target="$TRIPLE" --disable-shared --disable-wrapper
	make -j"$JOBS" AR="${CROSS}ar" ARFLAGS=rcD install
	for directory in linux asm-generic; do cp -rL "$kernel/$directory" "$ROOT/include/$directory"; done
	directory=$kernel/asm
	[[ $ARCH != amd64 ]] || directory=$kernel/$TRIPLE/asm
	cp -rL "$directory" "$ROOT/include/asm"
}

# In the place of musl's malloc, which is slow with the many small blocks of OpenSSL and cJSON.
build_mimalloc() {
	archive libmimalloc.a -DNDEBUG -DMI_MALLOC_OVERRIDE -fno-builtin-malloc -ftls-model=initial-exec -Iinclude -- src/static.c
}

build_zlib() {
	archive libz.a -DHAVE_UNISTD_H -DHAVE_STDARG_H -- \
		adler32.c crc32.c deflate.c infback.c inffast.c inflate.c inftrees.c trees.c zutil.c compress.c uncompr.c gz*.c
	cp zlib.h zconf.h "$ROOT/include"
}

# libSystem has this function; zig does not have its headers.
declare_macos_random() {
	mkdir -p include/CommonCrypto
	echo 'enum { kCCSuccess };' >include/CommonCrypto/CommonCryptoError.h
	echo 'int CCRandomGenerateBytes(void *bytes, __SIZE_TYPE__ count);' >include/CommonCrypto/CommonRandom.h
}

# macOS has iconv in a library beside libSystem. zig has its header, but not the list of its symbols.
declare_macos_iconv() {
	cat >"$ROOT/lib/libiconv.tbd" <<-TBD
		--- !tapi-tbd
		tbd-version: 4
		targets: [ x86_64-macos, arm64-macos ]
		install-name: '/usr/lib/libiconv.2.dylib'
		current-version: 7
		compatibility-version: 7
		exports:
		  - targets: [ x86_64-macos, arm64-macos ]
		    symbols: [ _iconv, _iconv_close, _iconv_open ]
		...
	TBD
}

# TLS 1.2 and 1.3 as a client, certificates and keys, hashes. No configuration file is read, no module loaded.
build_openssl() {
	local target
	case $PLATFORM in
	linux-amd64) target=linux-x86_64 ;;
	linux-arm64) target=linux-aarch64 ;;
	darwin-amd64) target=darwin64-x86_64 ;;
	darwin-arm64) target=darwin64-arm64 ;;
	esac
	[[ $PLATFORM == linux-* ]] || declare_macos_random
	# zig's linker refuses a constant of the assembler among the symbols. One that begins with L is not among them.
	[[ $PLATFORM != darwin-arm64 ]] || sed -i 's/\bmixin\b/Lmixin/g' crypto/chacha/asm/chacha-armv8-sve.pl
	CC=$ROOT/bin/cc AR=$ROOT/bin/ar RANLIB="$ROOT/bin/ar s" CFLAGS=$(library_flags) \
		./Configure "$target" --prefix=/usr --openssldir=/etc/ssl --libdir=lib no-shared no-module no-dso no-engine \
		no-legacy no-autoload-config no-filenames no-tests no-dtls no-ssl no-ssl3 no-tls1 no-tls1_1 \
		no-weak-ssl-ciphers no-comp no-srp no-srtp no-gost no-sm2 no-sm3 no-sm4 no-seed no-idea no-rc2 no-rc4 no-rc5 \
		no-md4 no-mdc2 no-rmd160 no-whirlpool no-bf no-cast no-camellia no-aria no-siv no-ocb no-cms no-ts \
		no-ct no-cmp no-rfc3779 no-ec2m no-afalgeng no-async no-padlockeng no-capieng no-devcryptoeng no-sctp no-ktls \
		no-makedepend no-ui-console no-apps no-docs no-quic no-http no-argon2 no-thread-pool no-ml-dsa no-slh-dsa
	# The command line would go into the library, with its paths.
	sed -i 's/^\$cflags = .*/$cflags = "compiler: cc";/' util/mkbuildinf.pl
	# AES-GCM for AVX-512 would be a tenth of the program. The code for AES-NI stays.
	sed -i 's/^if (\$avx512vaes>0)/if (0)/' crypto/modes/asm/aes-gcm-avx512.pl
	make -j"$JOBS" build_generated
	make -j"$JOBS" libcrypto.a libssl.a
	cp -r include/openssl "$ROOT/include"
	rm -f "$ROOT"/include/openssl/*.in
	cp libcrypto.a libssl.a "$ROOT/lib"
}

build_nghttp2() {
	local version
	version=$(sed -n 's/^AC_INIT(\[nghttp2\], \[\([0-9.]*\)\].*/\1/p' configure.ac)
	sed "s/@PACKAGE_VERSION@/$version/; s/@PACKAGE_VERSION_NUM@/0x$(printf '%02x%02x%02x' ${version//./ })/" \
		lib/includes/nghttp2/nghttp2ver.h.in >lib/includes/nghttp2/nghttp2ver.h
	archive libnghttp2.a -DNGHTTP2_STATICLIB -DHAVE_ARPA_INET_H -DHAVE_NETINET_IN_H \
		-DHAVE_CLOCK_GETTIME -DHAVE_DECL_CLOCK_MONOTONIC -Ilib/includes -- lib/*.c
	mkdir -p "$ROOT/include/nghttp2"
	cp lib/includes/nghttp2/*.h "$ROOT/include/nghttp2"
}

# HTTP/1.1 and HTTP/2 over TLS, through proxies of every kind, names looked up by a thread. The rest is off. The
# generated files are the tarball's: Debian's patches to their sources would have them made again.
build_curl() {
	local off=() feature
	for feature in ftp file ldap ldaps rtsp dict telnet tftp pop3 imap smb smtp gopher mqtt manual docs \
		libcurl-option unix-sockets ntlm kerberos-auth negotiate-auth aws tls-srp cookies alt-svc hsts doh mime \
		netrc progress-meter dnsshuffle get-easy-options headers-api shared debug curldebug sspi \
		ares openssl-auto-load-config versioned-symbols socketpair ipfs form-api websockets; do
		off+=("--disable-$feature")
	done
	for feature in brotli zstd libpsl libidn2 librtmp libssh libssh2 libgsasl ca-bundle ca-path ca-fallback \
		nghttp3 ngtcp2 quiche msh3 winidn apple-idn; do
		off+=("--without-$feature")
	done
	# On macOS curl calls a framework for the sake of IPv4 addresses in IPv6-only networks, and ignores what it says.
	sed -i 's/-framework CoreFoundation -framework CoreServices -framework SystemConfiguration//' configure
	sed -i '/define CURL_MACOS_CALL_COPYPROXIES/d' lib/curl_setup.h
	rm "$ROOT"/lib/*.la 2>/dev/null || true
	CC=$ROOT/bin/cc AR=$ROOT/bin/ar CFLAGS=$(library_flags) CPPFLAGS="-DNGHTTP2_STATICLIB" PKG_CONFIG=false \
		AUTOCONF=: AUTOMAKE=: ACLOCAL=: AUTOHEADER=: ./configure --host="$TRIPLE" --prefix=/usr \
		--with-openssl="$ROOT" --with-nghttp2="$ROOT" --with-zlib="$ROOT" --enable-threaded-resolver --enable-ipv6 \
		--disable-dependency-tracking --enable-proxy --enable-http --enable-static "${off[@]}" LIBS="-lssl -lcrypto -lnghttp2 -lz"
	archive libcurl.a -DHAVE_CONFIG_H -DBUILDING_LIBCURL -DCURL_STATICLIB -DNGHTTP2_STATICLIB -Iinclude -Ilib -- \
		lib/*.c lib/*/*.c
	mkdir -p "$ROOT/include/curl"
	cp include/curl/*.h "$ROOT/include/curl"
}

build_cjson() {
	archive libcjson.a -DENABLE_LOCALES=0 -- cJSON.c
	mkdir -p "$ROOT/include/cjson"
	cp cJSON.h "$ROOT/include/cjson"
}

build_libyaml() {
	local version
	version=$(sed -n 's/^m4_define(\[YAML_\(MAJOR\|MINOR\|PATCH\)\], *\([0-9]*\))/\2/p' configure.ac | paste -sd.)
	archive libyaml.a "-DYAML_VERSION_STRING=\"$version\"" "-DYAML_VERSION_MAJOR=${version%%.*}" \
		"-DYAML_VERSION_MINOR=$(cut -d. -f2 <<<"$version")" "-DYAML_VERSION_PATCH=${version##*.}" -Iinclude -- src/*.c
	cp include/yaml.h "$ROOT/include"
}

# aria2's source has all of wslay.
build_aria2() {
	local version
	cd deps/wslay/lib || return
	version=$(sed -n 's/^AC_INIT(\[wslay\], \[\([0-9.]*\)\].*/\1/p' ../configure.ac)
	sed "s/@PACKAGE_VERSION@/$version/" includes/wslay/wslayver.h.in >includes/wslay/wslayver.h
	archive libwslay.a -DHAVE_ARPA_INET_H -DHAVE_NETINET_IN_H -Iincludes -- wslay_*.c
	mkdir -p "$ROOT/include/wslay"
	cp includes/wslay/*.h "$ROOT/include/wslay"
}

# The next three libraries only decompress logs, for libarchive. The linker leaves out bzip2's compressor.
build_bzip2() {
	archive libbz2.a -- blocksort.c bzlib.c compress.c crctable.c decompress.c huffman.c randtable.c
	cp bzlib.h "$ROOT/include"
}

build_libzstd() {
	archive libzstd.a -DZSTD_DISABLE_ASM -DZSTD_LEGACY_SUPPORT=0 -DZSTD_TRACE=0 -- \
		lib/common/{debug,entropy_common,error_private,fse_decompress,xxhash,zstd_common}.c lib/decompress/*.c
	cp lib/zstd.h lib/zstd_errors.h "$ROOT/include"
}

build_xz-utils() {
	cd src/liblzma || return
	archive liblzma.a -DHAVE_{STDBOOL_H,STDINT_H,INTTYPES_H,DECODERS,DECODER_LZMA{1,2},CHECK_{CRC32,CRC64,SHA256}} -DNDEBUG \
		-I{api,common,check,lz,lzma,rangecoder,delta,simple,../common} -- \
		check/{check,crc32_fast,crc64_fast,sha256}.c lz/lz_decoder.c lzma/lzma{,2}_decoder.c \
		common/{alone,block,block_header,filter,filter_flags,stream,stream_flags,vli}_decoder.c \
		common/{block_util,common,filter_common,index_hash,stream_flags_common,vli_size}.c
	cp -r api/lzma.h api/lzma "$ROOT/include"
}

# Only the readers that src/util/libarchive.h names. musl and macOS both have all of these features of POSIX.
build_libarchive() {
	cd libarchive || return
	printf '#define HAVE_%s 1\n' {CTYPE,ERRNO,FCNTL,INTTYPES,LANGINFO,LIMITS,LOCALE,POLL,SIGNAL,SPAWN,STDARG,STDINT}_H \
		{STDLIB,STRING,TIME,UNISTD,WCHAR,WCTYPE,SYS_STAT,SYS_TYPES,SYS_WAIT,ZLIB,BZLIB,LZMA,ZSTD}_H LIB{Z,BZ2,LZMA,ZSTD} \
		DECL_{SIZE,SSIZE,INT32,UINT32,INT64,UINT64,INTMAX,UINTMAX}_MAX DECL_{INT32,INT64,INTMAX}_MIN {INTMAX,UINTMAX,WCHAR}_T \
		EILSEQ FCNTL FORK GETEUID GMTIME_R LOCALTIME_R MBRTOWC MEMMOVE MKSTEMP NL_LANGINFO PIPE POLL POSIX_SPAWNP STRCHR STRDUP \
		STRRCHR TIMEGM VFORK WCRTOMB WCSCMP WCSCPY WCSLEN WMEMCMP WMEMCPY WMEMMOVE >config.h
	# Encrypted zip archives are not read, and zig does not have the headers of Apple's ciphers.
	sed -i 's/^# *define ARCHIVE_\(CRYPTOR\|HMAC\)_USE_Apple_CommonCrypto.*//' archive_{cryptor,hmac}_private.h
	archive libarchive.a -DHAVE_CONFIG_H -D__LIBARCHIVE_CONFIG_H_INCLUDED -D_GNU_SOURCE -I. -- \
		archive_{acl,check_magic,cryptor,entry,entry_sparse,entry_xattr,hmac,ppmd8,rb,string,string_sprintf,util,virtual}.c \
		archive_{read,read_add_passphrase}.c archive_read_support_filter_{bzip2,xz,zstd}.c \
		archive_read_support_format_{empty,raw,tar,zip}.c
	cp archive.h archive_entry.h "$ROOT/include"
}
