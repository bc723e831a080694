package kinds

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// The tables show only what is stored. Whether a site is silent, and so how far a release is, is in state.Fleet.
var siteKinds = []*Kind{
	served(state.Sites, Kind{
		Verbs: allVerbs, Make: func() runtime.Object { return &state.Site{} }, Fields: fields.Site, Validate: on(validSite),
		columns: []metav1.TableColumnDefinition{nameColumn, column("Cluster"), column("Hold"), column("Age")},
		row: row(func(s *state.Site) []any {
			return []any{s.Name, cmp.Or(s.Cluster(), "<none>"), strconv.FormatBool(s.Spec.Hold), age(s.CreationTimestamp)}
		}),
	}),
	served(state.Releases, Kind{
		Verbs: allVerbs, Make: func() runtime.Object { return &state.Release{} }, Fields: fields.Release, Validate: on(validRelease),
		columns: []metav1.TableColumnDefinition{nameColumn, column("URL"), column("Commit"), column("Hold"), column("Age")},
		row: row(func(r *state.Release) []any {
			commit := (&state.GitCommit{ID: r.Head().Commit}).Short()
			return []any{r.Name, cmp.Or(r.Spec.URL, "<none>"), cmp.Or(commit, "<none>"), strconv.FormatBool(r.Spec.Hold), age(r.CreationTimestamp)}
		}),
	}),
	served(state.Uplinks, Kind{
		Verbs: allVerbs, Make: func() runtime.Object { return &state.Uplink{} }, Fields: fields.Uplink,
		Validate: on(validUplink), ValidateUpdate: onUpdate(validUplinkUpdate),
		columns: []metav1.TableColumnDefinition{nameColumn, column("Site"), column("Addresses"), column("Serial"), column("Age")},
		row: row(func(u *state.Uplink) []any {
			return []any{u.Name, u.Spec.Site, strings.Join(u.Spec.Addresses, ","), fmt.Sprint(u.Status.Orders.Newest().Serial), age(u.CreationTimestamp)}
		}),
	}),
}

func validSite(s *state.Site) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&s.ObjectMeta, false, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	if _, err := state.ParseLinkKey(s.Spec.Key); err != nil && s.Spec.Key != "" {
		errs = append(errs, field.Invalid(field.NewPath("spec", "key"), field.OmitValueType{}, err.Error()))
	}
	if err := state.CheckGitValues(s.Spec.Values); err != nil {
		errs = append(errs, field.Invalid(field.NewPath("spec", "values"), field.OmitValueType{}, err.Error()))
	}
	return errs
}

func validUplink(u *state.Uplink) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&u.ObjectMeta, false, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	at, spec := field.NewPath("spec"), &u.Spec
	if u.Name != state.UplinkName {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), u.Name, "must be "+state.UplinkName+", since a cluster has one hub"))
	}
	if validation.IsDNS1123Label(spec.Site) != nil {
		errs = append(errs, field.Invalid(at.Child("site"), spec.Site, "must be the name of a Site"))
	}
	if _, err := state.ParseLinkKey(spec.HubKey); err != nil {
		errs = append(errs, field.Invalid(at.Child("hubKey"), field.OmitValueType{}, err.Error()))
	}
	if n := len(spec.Addresses); n == 0 || n > state.HubAddressesMax {
		errs = append(errs, field.Invalid(at.Child("addresses"), n, fmt.Sprintf("must be from 1 to %d addresses", state.HubAddressesMax)))
	}
	for i, address := range spec.Addresses {
		if !IsHostPort(address) {
			errs = append(errs, field.Invalid(at.Child("addresses").Index(i), address, "must be HOST:PORT"))
		}
	}
	interval, _ := time.ParseDuration(spec.Interval)
	return append(errs, validTexts(at, textRule{"interval", spec.Interval, interval == spec.Period(), "a duration from 5s to 1h, such as 1m"})...)
}

// IsHostPort reports whether a text is a DNS name or an IP address with a port.
func IsHostPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	number, _ := strconv.Atoi(port)
	return err == nil && validation.IsValidPortNum(number) == nil && (net.ParseIP(host) != nil || validation.IsDNS1123Subdomain(strings.ToLower(host)) == nil)
}

// validUplinkUpdate keeps the serials of one hub from being compared with another's.
func validUplinkUpdate(u, old *state.Uplink) field.ErrorList {
	if u.Spec.Site == old.Spec.Site && u.Spec.HubKey == old.Spec.HubKey {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec"), "site and hubKey cannot be changed; run 'holon site join' with a new token")}
}

func validRelease(r *state.Release) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&r.ObjectMeta, false, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	at, spec := field.NewPath("spec"), &r.Spec
	if spec.Commit == "" || spec.URL+spec.Branch+spec.Interval+spec.SecretName != "" {
		errs = append(errs, validRemote(at, spec.URL, spec.Branch, spec.Interval, spec.SecretName)...)
	}
	errs = append(errs, validTexts(at, commitRule(spec.Commit), pruneRule(spec.Prune), textRule{"sync", spec.Sync, true, ""})...)
	if n := len(spec.Waves); n == 0 || n > state.WavesMax {
		return append(errs, field.Invalid(at.Child("waves"), n, fmt.Sprintf("must be from 1 to %d waves", state.WavesMax)))
	}
	for i := range spec.Waves {
		errs = append(errs, validWave(at.Child("waves").Index(i), &spec.Waves[i], spec.Waves[:i])...)
	}
	return errs
}

func validWave(at *field.Path, w *state.Wave, before []state.Wave) field.ErrorList {
	_, err := labels.Parse(w.Selector)
	soak, errSoak := time.ParseDuration(w.Soak)
	errs := validTexts(at,
		textRule{"selector", w.Selector, err == nil && w.Selector != state.LastWave, "a label selector such as wave=canary, or empty for the rest"},
		textRule{"soak", w.Soak, errSoak == nil && soak == w.SoakTime(), "a duration of up to 720h, such as 10m"})
	if slices.ContainsFunc(before, func(o state.Wave) bool { return o.Selector == "" || o.Selector == w.Selector }) {
		errs = append(errs, field.Invalid(at.Child("selector"), w.Selector, "an earlier wave has all of its sites"))
	}
	errs = append(errs, apivalidation.ValidateNonnegativeField(int64(w.AtOnce), at.Child("atOnce"))...)
	return slices.Concat(errs, validShare(at.Child("maxFailed"), w.MaxFailed), validShare(at.Child("minCurrent"), w.MinCurrent))
}

func validShare(at *field.Path, share *intstr.IntOrString) field.ErrorList {
	if share == nil {
		return nil
	}
	if n, err := intstr.GetScaledValueFromIntOrPercent(share, 100, false); err != nil || n < 0 || n > 100 && share.Type == intstr.String {
		return field.ErrorList{field.Invalid(at, share.String(), "must be a number of sites, or a percentage such as 10%")}
	}
	return nil
}
