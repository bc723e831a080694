package node

import (
	"crypto/ed25519"
	"testing"
	"testing/synctest"
	"time"

	"holon/p2p/cert"
)

// Whoever uses up the last token is still waiting for the answer, however old that token was.
func TestTheDoorLingersAfterALateJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		n := c.nodes[0]
		text, _, err := n.CreateToken(t.Context(), 1, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		token, _ := cert.ParseToken(text)
		key, _, _ := ed25519.GenerateKey(nil)
		time.Sleep(2 * doorLinger)
		_, err = n.admit(t.Context(), cert.JoinRequest{
			Version: cert.Version, Cluster: token.Cluster, TokenID: token.ID, Secret: token.Secret, Name: "late", PublicKey: key,
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			time.Sleep(doorLinger - time.Second)
			if open := n.Node.mesh.(tappedMesh).open.Load(); open != want {
				t.Errorf("door open: %v, want %v", open, want)
			}
		}
	})
}
