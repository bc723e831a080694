apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata: {name: self}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: authority}
spec: {isCA: true, commonName: authority, secretName: authority, privateKey: {algorithm: ECDSA}, issuerRef: {kind: ClusterIssuer, name: self}}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: authority}
spec: {ca: {secretName: authority}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: shop}
spec:
  dnsNames: [shop.lan]
  secretName: shop-tls
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: authority}
  # The shortest life that cert-manager allows, and a renewal after 20 s of it.
  duration: 1h
  renewBefore: 59m40s
