package problems

import (
	"testing"

	"holon/crdt/state"
	"holon/node/ingress"
	"holon/node/network"
)

func TestAnIngressThatAnswers503(t *testing.T) {
	c := newCluster(t)
	good := network.HTTPRule{Service: "web", Port: 80}
	service := func(selector fields, target any) {
		c.put(state.Services, "shop", "web", fields{"spec": fields{"selector": selector, "ports": []any{fields{"port": int64(80), "targetPort": target}}}})
	}
	c.Ingresses = []network.Ingress{{Namespace: "shop", Name: "site", Rules: []network.HTTPRule{{Service: "web", Trouble: "there is no Service web"}}}}
	c.IngressFaults = []ingress.Problem{
		{Namespace: "shop", Name: "site", Reason: ingress.NoEffect, Text: "without effect here"},
		{Namespace: "shop", Name: "site", Reason: ingress.NoBackend, Text: "there is no Service web"},
	}
	c.has() // the Service may be next in the file
	c.after(applyPatience).has("critical ingresses/shop/site ... answers every request with an error | there is no Service web. | Create ... holon why ingress/site -n shop")

	service(fields{"app": "wbe"}, "http")
	c.Ingresses[0].Rules[0], c.IngressFaults = good, c.IngressFaults[:1]
	c.put(state.Deployments, "shop", "web", fields{"spec": fields{"replicas": int64(0), "template": fields{
		"metadata": fields{"labels": fields{"app": "web"}}, "spec": fields{"containers": []any{fields{"ports": []any{fields{"name": "http"}}}}},
	}}})
	c.has("critical ... selects app=wbe, and no workload has pods with those labels")
	service(fields{"app": "web"}, "htpt")
	c.has("critical ... has a port named htpt")
	service(nil, int64(80))
	c.has("critical ... neither a selector nor endpoints")
	c.put(state.EndpointSlices, "shop", "own", fields{
		"metadata": fields{"labels": fields{"kubernetes.io/service-name": "web"}}, "endpoints": []any{fields{}}, "ports": []any{fields{}},
	})
	c.has()
	c.put(state.EndpointSlices, "shop", "own", fields{})
	service(fields{"app": "web"}, "http")
	c.after(longestStart).has() // it is scaled to zero

	c.IngressFaults = []ingress.Problem{{Namespace: "shop", Name: "site", Reason: ingress.Taken, Text: "/ belongs to another"}}
	c.after(applyPatience).has("warning ... only partly served ... belongs to another")
	c.IngressFaults[0].Reason = ingress.Refused
	c.has("critical ... Remove that annotation")
}

func TestAFailedOrderOfACertificate(t *testing.T) {
	c := newCluster(t)
	c.Orders = []Order{{Namespace: "shop", Ingress: "site", Secret: "tls", Hosts: []string{"shop.example"}, Lack: "there is none yet"}}
	c.node(1).Status.Troubles = []state.Trouble{{Reason: "IngressNotServed", About: state.MakeKey(state.Ingresses, "shop", "site"), Text: "Secret tls: it does not exist"}}
	c.after(applyPatience).has() // the first order is under way
	c.node(2).Status.Troubles = []state.Trouble{{Reason: certificateFailed, About: state.MakeKey(state.Secrets, "shop", "tls"), Text: "no such host"}}
	c.has("warning certificate/shop/tls ... gets no certificate for shop.example | The last order of n2 has failed: no such host. | Check")
	c.kill(2)
	c.after(orderPatience).has("node/n2/down", "certificate/shop/tls ... because there is none yet")

	c.node(2).State, c.node(1).Status.Troubles, c.Orders[0].Lack = "alive", nil, ""
	c.has("notice certificate/shop/tls ... cannot be renewed")
	c.after(renewalPatience).has("warning certificate/shop/tls")
	c.node(2).Status.Troubles = nil
	c.has()
}
