package problems

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
)

// The end of a certificate is near in its last endNear, or in the last sixth of a short life. By then ACME should have renewed
// it, which is due when a third is left.
const (
	endNear      = 14 * 24 * time.Hour
	endNearShare = 6
	// credentialLifeMin leaves out the credentials that are meant to end, such as those of a console's session.
	credentialLifeMin = 30 * 24 * time.Hour
)

// Certificate is one that an Ingress serves.
type Certificate struct {
	Namespace, Ingress, Secret string
	Hosts                      []string
	From, Until                time.Time
	Renewed                    bool // by holon, from an ACME server
}

func nearEnd(from, until time.Time) time.Time {
	return until.Add(-min(endNear, until.Sub(from)/endNearShare))
}

func certificateID(namespace, secret string) string { return "certificate/" + namespace + "/" + secret }

func day(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

func certificates(in *Input) (list []view.Problem) {
	for _, c := range in.Certificates {
		near := nearEnd(c.From, c.Until)
		if !in.Reached(near) {
			continue
		}
		name := "The certificate of Ingress " + c.Namespace + "/" + c.Ingress
		p := view.Problem{
			ID: certificateID(c.Namespace, c.Secret), Severity: view.Warning, Reason: "CertificateExpiring", Since: near,
			Object:  view.RefOf(cache.Key{Resource: state.Ingresses, Namespace: c.Namespace, Name: c.Ingress}),
			Summary: name + " expires on " + day(c.Until), Cause: "holon did not order it, so it does not renew it.",
			Next: "Put a new certificate into the Secret " + c.Secret + ".", Command: command(c.Namespace, "why", "ingress/"+c.Ingress),
		}
		if c.Renewed {
			p.Cause, p.Next = "It could not be renewed.", "Read why the orders fail."
			p.Command = command(c.Namespace, "events", "--types", "Warning")
		}
		if len(c.Hosts) > 0 {
			p.Cause = "It is for " + some(c.Hosts) + ". " + p.Cause
		}
		if in.Reached(c.Until) {
			p.Severity, p.Reason, p.Summary = view.Critical, "CertificateExpired", name+" expired on "+day(c.Until)
		}
		list = append(list, p)
	}
	return list
}

type credential struct {
	user        string
	from, until time.Time // zero until: it never ends
}

func credentialOf(o cache.Object) credential {
	value := o.Value()
	spec, _ := value["spec"].(map[string]any)
	user, _ := spec["user"].(string)
	until, _ := spec["expires"].(string)
	return credential{user, timeOf(cache.MetaString(value, "creationTimestamp")), timeOf(until)}
}

// credentials lists the users whose last credential is near its end. The API's CA and the members' certificates have none.
func credentials(in *Input) (list []view.Problem) {
	all := in.finder.credentials.of(in.Cache, state.IssuedCredentials, credentialOf)
	for _, o := range all {
		c := o.summary
		if c.until.Sub(c.from) < credentialLifeMin || !in.Reached(nearEnd(c.from, c.until)) || in.Reached(c.until) || in.revoked(o.Name, c.user) ||
			slices.ContainsFunc(all, func(other item[credential]) bool {
				return other.summary.user == c.user && (other.summary.until.IsZero() || other.summary.until.After(c.until))
			}) {
			continue
		}
		list = append(list, view.Problem{
			ID: idOf(o.Key), Severity: view.Notice, Reason: "CredentialExpiring", Object: view.RefOf(o.Key), Since: nearEnd(c.from, c.until),
			Summary: "The credential of the user " + quote(c.user) + " expires on " + day(c.until), Cause: "That user has no later one.",
			Next: "If it is still needed, issue a new one.", Command: "holon kubeconfig --help",
		})
	}
	return list
}

func (in *Input) revoked(serial, user string) bool {
	return slices.ContainsFunc(in.Cache.List(state.Revocations, ""), func(o cache.Object) bool {
		spec, _ := o.Value()["spec"].(map[string]any)
		return spec["serial"] == serial || spec["user"] == user
	})
}
