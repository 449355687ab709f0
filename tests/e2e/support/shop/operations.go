package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/consul/api"
)

// errIncomplete means that Consul responded without the data that the application needs. The failure is recorded, but it is
// not logged as an error, because an ordinary application would not notice it.
var errIncomplete = errors.New("incomplete result")

type worker struct {
	client     *api.Client
	index      uint64 // The next query blocks unless the index is 0.
	registered bool
}

// Each operation returns a message for the log.
var operations = map[string]func(*worker) (string, error){
	"put":      (*worker).put,
	"get":      (*worker).get,
	"list":     func(w *worker) (string, error) { return w.list(1) },
	"optional": func(w *worker) (string, error) { return w.list(0) },
	"lookup":   func(w *worker) (string, error) { return w.lookup("") },
	"services": (*worker).services,
	"announce": (*worker).announce,
}

func (w *worker) attempt() (message string, err error) {
	if w.client == nil {
		if w.client, err = connect(); err != nil {
			return "", err
		}
	}
	return operations[*operation](w)
}

func (w *worker) options() *api.QueryOptions {
	return &api.QueryOptions{WaitIndex: w.index, WaitTime: *wait}
}

// finish keeps the index for the next blocking query, and returns the outcome of a read.
func (w *worker) finish(meta *api.QueryMeta, err error, complete bool) error {
	w.index = 0
	if err != nil {
		return err
	}
	if *wait > 0 {
		w.index = meta.LastIndex
	}
	if !complete {
		return errIncomplete
	}
	return nil
}

func (w *worker) put() (string, error) {
	_, err := w.client.KV().Put(&api.KVPair{Key: *name, Value: []byte("1")}, nil)
	return "saved the state", err
}

func (w *worker) get() (string, error) {
	pair, meta, err := w.client.KV().Get(*name, w.options())
	return "refreshed the theme", w.finish(meta, err, pair != nil)
}

func (w *worker) list(needed int) (string, error) {
	pairs, meta, err := w.client.KV().List(*name, w.options())
	return fmt.Sprintf("using %d settings", len(pairs)), w.finish(meta, err, len(pairs) >= needed)
}

func (w *worker) services() (string, error) {
	services, meta, err := w.client.Catalog().Services(w.options())
	_, found := services[*name]
	return fmt.Sprintf("using %d routes", len(services)), w.finish(meta, err, found)
}

// lookup needs an instance with the address, or any instance if the address is empty.
func (w *worker) lookup(address string) (string, error) {
	entries, meta, err := w.client.Health().Service(*name, "", true, w.options())
	found := false
	for _, entry := range entries {
		found = found || address == "" || entry.Service.Address == address
	}
	return fmt.Sprintf("using %d backends", len(entries)), w.finish(meta, err, found)
}

// announce registers the pod once, and succeeds as long as a lookup returns the pod.
func (w *worker) announce() (string, error) {
	service := api.AgentServiceRegistration{ID: *instance, Name: *name, Address: os.Getenv("POD_IP"), Port: 8080}
	if !w.registered {
		if err := w.client.Agent().ServiceRegister(&service); err != nil {
			return "", err
		}
		w.registered = true
	}
	return w.lookup(service.Address)
}
