apiVersion: v2
name: consul
version: 0.1.0
description: A stand-in for the ACL job of HashiCorp's chart, which is an ordinary object of the release and not a hook
