apiVersion: v2
name: consul
version: 0.1.0
description: Consul servers that behave as those of HashiCorp's chart do, with its names for values. For tests
