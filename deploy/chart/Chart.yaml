apiVersion: v2
name: quorate
description: etcd in TypeScript. The members join, leave and replace each other without an operator.
version: 0.13.0
appVersion: 0.13.0
