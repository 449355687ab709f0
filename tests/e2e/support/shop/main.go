// Shop is a test application that uses Consul's Go client. It repeats one operation, and can record what it experiences.
// It takes its connection settings from the client's environment variables, from -config, and from flags.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/consul/api"
)

var (
	configFile = flag.String("config", "", "YAML, JSON, HCL or properties file with one setting on each line")
	address    = flag.String("http-addr", "", "address of Consul")
	token      = flag.String("token", "", "ACL token")
	operation  = flag.String("do", "get", "put, get, list, optional, lookup, services or announce")
	name       = flag.String("name", "app/settings/color", "key, key prefix or service")
	instance   = flag.String("id", "", "instance ID for announce (default: the name of the service)")
	rate       = flag.Float64("rate", 1, "operations per second, of all workers together")
	workers    = flag.Int("workers", 1, "number of concurrent clients")
	wait       = flag.Duration("wait", 0, "use blocking queries with this timeout")
	reconnect  = flag.Bool("reconnect", false, "open a new connection for each request")
	logging    = flag.String("log", "errors", "all, errors, silent, or rate for the totals of every five seconds")
	noise      = flag.String("noise", "", "also log this error of another system; see noise.go")
	recordFile = flag.String("record", "", "file for the record that from_oracle.py reads")

	succeeded, failed atomic.Int64
)

var setting = regexp.MustCompile(`(\w+)"? *[:=] *"?([^\s",{]+)`)

func connect() (*api.Client, error) {
	config := api.DefaultConfig()
	config.Transport.DisableKeepAlives = *reconnect
	if *configFile != "" {
		text, err := os.ReadFile(*configFile)
		if err != nil {
			return nil, err
		}
		fields := map[string]*string{"address": &config.Address, "token": &config.Token, "token_file": &config.TokenFile,
			"ca_file": &config.TLSConfig.CAFile, "server_name": &config.TLSConfig.Address}
		for _, match := range setting.FindAllStringSubmatch(string(text), -1) {
			if field := fields[match[1]]; field != nil {
				*field = match[2]
			}
		}
	}
	if *address != "" {
		config.Address = *address
	}
	if *token != "" {
		config.Token = *token
	}
	return api.NewClient(config)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func record(event string) {
	if *recordFile == "" {
		return
	}
	file := must(os.OpenFile(*recordFile, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644))
	defer file.Close()
	uptime := strings.Fields(string(must(os.ReadFile("/proc/uptime"))))[0]
	must(fmt.Fprintln(file, uptime, event))
}

func report(message string, err error) {
	if err == nil {
		succeeded.Add(1)
		record("success")
	} else {
		failed.Add(1)
		record("failure")
	}
	if err != nil && !errors.Is(err, errIncomplete) {
		if *logging == "all" || *logging == "errors" {
			log.Printf("ERROR %s %s: %v", *operation, *name, err)
		}
	} else if *logging == "all" {
		log.Print("INFO ", message)
	}
}

func work() {
	var w worker
	for tick := time.Tick(time.Duration(float64(*workers) / *rate * float64(time.Second))); ; <-tick {
		if w.index == 0 {
			record("request")
		} else {
			record("blocking")
		}
		report(w.attempt())
	}
}

func main() {
	flag.Parse()
	if operations[*operation] == nil || *rate <= 0 || *workers < 1 || (*noise != "" && otherErrors[*noise] == "") {
		flag.Usage()
		os.Exit(2)
	}
	for i := 0; i < *workers; i++ {
		go work()
	}
	for range time.Tick(5 * time.Second) {
		if *noise != "" {
			log.Print(otherErrors[*noise])
		}
		if *logging == "rate" {
			log.Printf("in 5s: %d succeeded, %d failed", succeeded.Swap(0), failed.Swap(0))
		}
	}
}
