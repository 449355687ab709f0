module github.com/hashicorp/raft-boltdb/v2

go 1.20

require (
	github.com/hashicorp/raft-wal v0.4.0
	go.etcd.io/bbolt v1.3.7
)
