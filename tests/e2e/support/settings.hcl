# Forms that a translation to JSON gets wrong. encrypt = "a comment may hold a key"
log_level = "WARN"
log_level = "DEBUG" // a key twice

watches = [{ type = "key", key = "a", args = ["/bin/true"] }]
watches = [{ type = "key", key = "b", args = ["/bin/true"] }]

config_entries {
  bootstrap { /* a single block where Consul wants a list */
    kind = "proxy-defaults"
    name = "global"
    config { protocol = "http", offset = -010 }
  }
}

ui_config {
  metrics_proxy {
    base_url = "http://127.0.0.1:1"
    add_headers {
      name  = "first"
      value = "1"
    }
    add_headers {
      name  = "second"
      value = "2"
    }
  }
}

limits {
  http_max_conns_per_client = 0400
  rpc_max_conns_per_client  = 0x1F4
  rpc_max_burst             = 2000
  rpc_rate                  = 1.5e3
}
cache { entry_fetch_rate = .5 }

node_meta {
  letters = "\a\b\f\n\r\t\v\\\""
  bytes   = "\101\x42\xc3\xa4"
  points  = "\u00e4\U0001F600"
  braces  = "${f("x")} # no comment"
  "quoted" = "ä"
  text = <<-END
    one # no comment
      two
    END
}

tls { defaults { tls_min_version = "TLSv1_3" } }
