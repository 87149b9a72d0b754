apiVersion: v2
name: signalbox
description: A self-hosted run orchestrator for Terraform and OpenTofu
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.29.0-0"
