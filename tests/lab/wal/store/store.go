// Package raftboltdb takes the place of Consul's BoltDB store, and keeps raft's log as Consul 1.20 and newer do: in
// raft/wal, with HashiCorp's raft-wal. All else in that program is Consul 1.14.
package raftboltdb

import (
	"context"
	"os"
	"path/filepath"
	"time"

	wal "github.com/hashicorp/raft-wal"
	"go.etcd.io/bbolt"
)

type Options struct {
	Path        string // of raft.db
	BoltOptions *bbolt.Options
}

type BoltStore struct{ *wal.WAL }

func New(options Options) (*BoltStore, error) {
	directory := filepath.Join(filepath.Dir(options.Path), "wal")
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return nil, err
	}
	log, err := wal.Open(directory)
	if err != nil {
		return nil, err
	}
	return &BoltStore{log}, nil
}

func (*BoltStore) RunMetrics(context.Context, time.Duration) {}
