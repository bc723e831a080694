package access

import (
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"strings"

	clientcmd "k8s.io/client-go/tools/clientcmd/api/v1"
	"sigs.k8s.io/yaml"
)

// A node writes a kubeconfig for its owner at each start. Its serial follows from the node's peer ID,
// so one Revocation ends every copy, and any member can write that without having heard from the node.
//
// Earlier versions drew a new serial each time and noted it nowhere. The last of those is found in the
// data directory at the update; the others can only be revoked all at once, see Unlisted.

// OwnerSerial is the serial of a member's kubeconfig. If that is revoked, as after a copy has leaked,
// the member moves on to the next one, but not if it was evicted.
func (a *Access) OwnerSerial(peer string) string {
	_, revoked := a.current()
	for round := 0; ; round++ {
		sum := sha256.Sum256(fmt.Appendf(nil, "holon owner %s %d", peer, round))
		serial := marked(new(big.Int).SetBytes(sum[:(serialBits+1)/8])).Text(16)
		if _, is := revoked.why[serialOf(serial)]; !is || revoked.named[evictionName(peer)] == serial {
			return serial
		}
	}
}

// evictionName is that of the Revocation which ends a member's kubeconfig for good.
func evictionName(peer string) string {
	sum := sha256.Sum256([]byte(peer))
	return "node-" + hex.EncodeToString(sum[:8])
}

// marked sets the bit that no serial of an earlier version has.
func marked(serial *big.Int) *big.Int { return serial.SetBit(serial, serialBits, 1) }

// IsEarlier reports whether a serial was drawn by a version that kept no list of credentials.
func IsEarlier(serial string) bool {
	number, ok := new(big.Int).SetString(serial, 16)
	return ok && number.BitLen() <= serialBits
}

// replacesPrefix begins the unit in which an owner's certificate names the one that an earlier version
// left in the data directory. That way the serial outlives the file, even if the node stops at once.
const replacesPrefix = "replaces "

// OwnerCredential issues the certificate for a node's own kubeconfig. Former is the kubeconfig that it
// replaces, if any. Earlier is the serial of the last one that an earlier version wrote there, if any.
func (ca *CA) OwnerCredential(serial string, former []byte) (c Credential, earlier string, err error) {
	subject := pkix.Name{CommonName: AdminUser, Organization: []string{AdminGroup}}
	if earlier = ca.earlierOwner(former); earlier != "" {
		subject.OrganizationalUnit = []string{replacesPrefix + earlier}
	}
	number, ok := new(big.Int).SetString(serial, 16)
	if !ok {
		return c, "", fmt.Errorf("%w: serial %q", ErrInvalid, serial)
	}
	c = Credential{User: AdminUser, Groups: subject.Organization, Serial: serial, CA: ca.CertPEM()}
	c.Cert, c.Key, err = ca.issueClient(&x509.Certificate{SerialNumber: number, Subject: subject, NotBefore: notBefore, NotAfter: notAfter})
	return c, earlier, err
}

// earlierOwner finds nothing in a file that is damaged or belongs to another cluster.
func (ca *CA) earlierOwner(kubeconfig []byte) string {
	var config clientcmd.Config
	if yaml.Unmarshal(kubeconfig, &config) != nil || len(config.AuthInfos) == 0 {
		return ""
	}
	block, _ := pem.Decode(config.AuthInfos[0].AuthInfo.ClientCertificateData)
	if block == nil {
		return ""
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil || cert.CheckSignatureFrom(ca.cert) != nil || cert.Subject.CommonName != AdminUser {
		return ""
	}
	if serial := cert.SerialNumber.Text(16); IsEarlier(serial) {
		return serial
	}
	for _, unit := range cert.Subject.OrganizationalUnit {
		if serial, found := strings.CutPrefix(unit, replacesPrefix); found {
			return serial
		}
	}
	return ""
}
