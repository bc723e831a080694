apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: shop}
spec: {interval: 5s, url: "http://SERVER/cgi-bin/git/shop/.git", ref: {branch: main}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop}
spec: {interval: 5s, timeout: 4m, prune: true, wait: true, sourceRef: {kind: GitRepository, name: shop}}
