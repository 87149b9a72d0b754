apiVersion: v2
name: signalbox
description: A self-hosted run orchestrator for Terraform and OpenTofu
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.29.0-0"
