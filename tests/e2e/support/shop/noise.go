package main

// These lines are stand-ins for errors of other systems. The program only prints them, and contacts none of the hosts.
var otherErrors = map[string]string{
	"vault":    `ERROR Get "https://vault.secrets.svc:8200/v1/kv/data/payments": dial tcp 192.0.2.7:8200: connect: connection refused`,
	"model":    `ERROR Post "http://ranker:8501/v1/models/offers:predict": dial tcp 192.0.2.8:8501: i/o timeout`,
	"customer": `WARN account 4711 lacks permission to cancel invoice 12`,
	"file":     `ERROR open /var/cache/consul-template/prices.tmp: permission denied`,
	"nomad":    `ERROR Get "http://nomad.batch.svc:4646/v1/agent/self": Unexpected response code: 403 (Permission denied)`,
	"x509":     `ERROR Post "https://pay.example/v1/session/create": x509: certificate signed by unknown authority`,
	"database": `ERROR dial tcp: lookup consulting-db.crm.svc: no such host`,
	"grpc":     `ERROR stock: rpc error: code = Unavailable desc = dial tcp 192.0.2.9:8500: connect: connection refused`,
}
