package ingresses

import (
	"crypto/x509"
	"errors"
	"math/big"
	"testing"

	"holon/node/acme"
)

func TestAFailedOrderIsATroubleUntilTheCertificateComes(t *testing.T) {
	var failed failedOrders
	wishes := []acme.Wish{{Namespace: "shop", Secret: "tls", Hosts: []string{"shop.example"}}}
	failed.note(&wishes[0], errors.New("first"))
	failed.note(&wishes[0], errors.New("second"))
	if got := failed.troubles(wishes); len(got) != 1 || got[0].Text != "second" {
		t.Errorf("after two failures: %v", got)
	}
	wishes[0].Leaf = &x509.Certificate{SerialNumber: big.NewInt(1)} // from another node
	if got := failed.troubles(wishes); len(got) != 0 {
		t.Errorf("with a certificate: %v", got)
	}
}
