apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: charts}
spec: {interval: 1m, url: "http://SERVER"}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: till}
spec:
  interval: 5s
  driftDetection: {mode: enabled}
  chart: {spec: {chart: till, sourceRef: {kind: HelmRepository, name: charts}}}
  values: {replicas: 1}
