/* archive.h - names the files in a snapshot archive. See Consul's snapshot/archive.go. */
#ifndef CONSUL_SNAPSHOT_ARCHIVE_H
#define CONSUL_SNAPSHOT_ARCHIVE_H

#define ARCHIVE_META  "meta.json"
#define ARCHIVE_STATE "state.bin"
#define ARCHIVE_SUMS  "SHA256SUMS"

#endif
