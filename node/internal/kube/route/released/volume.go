package released

import (
	"context"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// VolumeKeeper has what nodes keep beyond pods.
type VolumeKeeper interface {
	// Volumes lists what nodes keep beyond pods.
	Volumes(ctx context.Context) (holonv1.VolumeList, error)
	// AbandonVolume gives the data of a claim up, so that its pods start elsewhere with an
	// empty volume. It fails with ErrStays while the node that has it is in reach, unless
	// forced.
	AbandonVolume(ctx context.Context, namespace, claim string, force bool) error
	// RemoveVolume removes a volume of a node, with ErrStays unless it is unused.
	RemoveVolume(ctx context.Context, node, volume string) error
}

// Volumes serves `holon volume ls`, `abandon` and `rm`.
func Volumes(b VolumeKeeper) []route.Row {
	return []route.Row{{
		Method: "GET", Path: holonv1.VolumesPath, Errors: ofVolume,
		Serve: route.JSON(func(c *route.Call, _ route.None) (holonv1.VolumeList, error) { return listVolumes(c, b) }),
	}, {
		Method: "POST", Path: holonv1.AbandonPath + ofClaim, Errors: route.OfClaim, MayBeEmpty: true, Unreadable: route.NotA("a VolumeAbandonment"),
		Serve: route.JSON(func(c *route.Call, a holonv1.VolumeAbandonment) (route.None, error) {
			return route.None{}, b.AbandonVolume(c.Context(), c.Namespace(), c.Name(), a.Force)
		}),
	}, {
		Method: "DELETE", Path: holonv1.VolumesPath + "/{node}/{volume}",
		Serve: route.JSON(func(c *route.Call, _ route.None) (route.None, error) {
			node, volume := c.PathValue("node"), c.PathValue("volume")
			return route.None{}, route.OfVolume(b.RemoveVolume(c.Context(), node, volume), node+"/"+volume)
		}),
	}}
}

func ofVolume(c *route.Call, err error) error { return route.OfVolume(err, c.Name()) }

func listVolumes(c *route.Call, b VolumeKeeper) (holonv1.VolumeList, error) {
	list, err := b.Volumes(c.Context())
	if err != nil {
		return list, err
	}
	if list.Items == nil {
		list.Items = []holonv1.VolumeInfo{}
	}
	backups, err := readBackupLedger(c.Server.Cache, c.Server.ClusterTime)
	if err != nil {
		return list, err
	}
	for i := range list.Items {
		if v := &list.Items[i]; v.HoldsClaim() {
			v.Backup = backups.backupOf(v)
		}
	}
	return list, nil
}

// VolumeUndeleter is a Backend that binds claims to volumes that they had before.
type VolumeUndeleter interface {
	// UndeleteVolume creates the claim if it is missing. It fails with ErrStays if the volume cannot be given to it.
	UndeleteVolume(ctx context.Context, u holonv1.VolumeUndeletion) (holonv1.VolumeUndeleted, error)
}

// Undeletion serves `holon volume undelete`. Its path has no namespace on purpose, so that the right to it can only be given
// for the whole cluster: a namespace of the same name may belong to somebody else by now.
func Undeletion(b VolumeUndeleter) []route.Row {
	undelete := func(c *route.Call, u holonv1.VolumeUndeletion) (done holonv1.VolumeUndeleted, err error) {
		if u.Node == "" || u.Volume == "" || len(validation.IsDNS1123Label(u.Namespace))+len(validation.IsDNS1123Subdomain(u.Claim)) > 0 {
			return done, apierrors.NewBadRequest("a VolumeUndeletion needs a node, a volume, and the valid names of a namespace and a claim")
		}
		for _, verb := range []string{"create", "update"} {
			if err := c.Server.Allows(c.Context(), rbac.Request{Verb: verb, Resource: state.Claims, Namespace: u.Namespace, Name: u.Claim}); err != nil {
				return done, err
			}
		}
		if err := c.Server.NamespaceTakes(c.Context(), u.Namespace); err != nil {
			return done, err
		}
		if done, err = b.UndeleteVolume(c.Context(), u); errors.Is(err, holonv1.ErrNotFound) {
			return done, route.Error(http.StatusNotFound, metav1.StatusReasonNotFound, "there is no volume %s/%s; see 'holon volume ls'", u.Node, u.Volume)
		}
		return done, route.OfVolume(err, u.Node+"/"+u.Volume)
	}
	return []route.Row{{Method: "POST", Path: holonv1.UndeletePath, Serve: route.JSON(undelete)}}
}

// VolumeMover is a Backend that moves the data of claims between nodes.
type VolumeMover interface {
	// MoveVolume begins a move, or finds the same one under way. It fails with ErrStays if the data cannot move.
	MoveVolume(ctx context.Context, namespace, claim string, r holonv1.VolumeMoveRequest) (holonv1.VolumeMove, error)
	// VolumeMove is the latest move of a claim from a node, since that node's daemon started. With cancel it ends the move first.
	VolumeMove(ctx context.Context, source, namespace, claim string, cancel bool) (holonv1.VolumeMove, error)
}

// Moves serves `holon volume move`.
func Moves(b VolumeMover) []route.Row {
	begin := route.JSON(func(c *route.Call, r holonv1.VolumeMoveRequest) (holonv1.VolumeMove, error) {
		return b.MoveVolume(c.Context(), c.Namespace(), c.Name(), r)
	})
	follow := route.JSON(func(c *route.Call, _ route.None) (holonv1.VolumeMove, error) {
		if c.Query("from") == "" {
			return holonv1.VolumeMove{}, apierrors.NewBadRequest("name the node that the data is moved from, with ?from=NODE")
		}
		return b.VolumeMove(c.Context(), c.Query("from"), c.Namespace(), c.Name(), c.Method == http.MethodDelete)
	})
	const path = holonv1.MovesPath + ofClaim
	return []route.Row{
		{Method: "POST", Path: path, Serve: begin, Errors: route.OfClaim, Unreadable: route.NotA("a VolumeMoveRequest")},
		{Method: "GET", Path: path, Serve: follow, Errors: ofVolume},
		{Method: "DELETE", Path: path, Serve: follow, Errors: ofVolume},
	}
}

// VolumePromoter is a Backend that makes copies of replicated volumes their primaries.
type VolumePromoter interface {
	// PromoteVolume returns once that has begun. It fails with ErrStays if the copy cannot be promoted, or only by force.
	PromoteVolume(ctx context.Context, namespace, claim string, r holonv1.VolumePromotionRequest) (holonv1.VolumePromotion, error)
}

// Promotion serves `holon volume promote`.
func Promotion(b VolumePromoter) []route.Row {
	promote := route.JSON(func(c *route.Call, r holonv1.VolumePromotionRequest) (holonv1.VolumePromotion, error) {
		return b.PromoteVolume(c.Context(), c.Namespace(), c.Name(), r)
	})
	return []route.Row{{Method: "POST", Path: holonv1.PromotionsPath + ofClaim, Serve: promote, Errors: route.OfClaim}}
}

// VolumeConverter is a Backend that gives claims the other kind of volume.
type VolumeConverter interface {
	// ConvertVolume begins a conversion, or finds the same one under way. It fails with ErrStays if that cannot work.
	ConvertVolume(ctx context.Context, namespace, claim string, r holonv1.VolumeConversionRequest) (holonv1.VolumeConversion, error)
	// VolumeConversion is the latest conversion of a claim on a node, since its daemon started. With cancel, it is told to end.
	VolumeConversion(ctx context.Context, node, namespace, claim string, cancel bool) (holonv1.VolumeConversion, error)
}

// Conversions serves `holon volume convert`.
func Conversions(b VolumeConverter) []route.Row {
	begin := route.JSON(func(c *route.Call, r holonv1.VolumeConversionRequest) (holonv1.VolumeConversion, error) {
		if r.Class != valid.LocalClass && r.Class != valid.ReplicatedClass {
			return holonv1.VolumeConversion{}, apierrors.NewBadRequest("the class of a conversion is " + valid.LocalClass + " or " + valid.ReplicatedClass)
		}
		return b.ConvertVolume(c.Context(), c.Namespace(), c.Name(), r)
	})
	follow := route.JSON(func(c *route.Call, _ route.None) (holonv1.VolumeConversion, error) {
		if c.Query("node") == "" {
			return holonv1.VolumeConversion{}, apierrors.NewBadRequest("name the node that has the data, with ?node=NODE")
		}
		return b.VolumeConversion(c.Context(), c.Query("node"), c.Namespace(), c.Name(), c.Method == http.MethodDelete)
	})
	const path = holonv1.ConversionsPath + ofClaim
	return []route.Row{
		{Method: "POST", Path: path, Serve: begin, Errors: route.OfClaim},
		{Method: "GET", Path: path, Serve: follow, Errors: route.OfClaim},
		{Method: "DELETE", Path: path, Serve: follow, Errors: route.OfClaim},
	}
}
