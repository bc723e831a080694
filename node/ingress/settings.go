package ingress

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"holon/node/network"
)

// setting takes over the value of one annotation. An error says why it is none.
type setting func(w *wishes, value string) error

// settings are the annotations of ingress-nginx that have an effect here.
var settings = map[string]setting{
	"ssl-redirect":       truth(func(w *wishes) *bool { return &w.https }),
	"force-ssl-redirect": truth(func(w *wishes) *bool { return &w.forceHTTPS }),
	"use-regex":          truth(func(w *wishes) *bool { return &w.regexps }),
	"enable-access-log":  truth(func(w *wishes) *bool { return &w.accessLog }),
	"canary":             truth(func(w *wishes) *bool { return &w.canary }),

	"rewrite-target": template(func(w *wishes) *string { return &w.Rewrite }),
	"upstream-vhost": func(w *wishes, value string) error {
		if !visible(value) || strings.Contains(value, "/") {
			return fmt.Errorf("%q is not the name of a host", value)
		}
		return template(func(w *wishes) *string { return &w.Host })(w, value)
	},
	"backend-protocol": func(w *wishes, value string) error {
		value = strings.ToUpper(value)
		if !slices.Contains([]string{"HTTP", "HTTPS", "AUTO_HTTP", "GRPC", "GRPCS"}, value) {
			return fmt.Errorf("%q is none of HTTP, HTTPS, AUTO_HTTP, GRPC and GRPCS, so pods are asked by HTTP", value)
		}
		w.Protocol = value
		return nil
	},

	"proxy-body-size":       func(w *wishes, value string) (err error) { w.BodyMax, err = size(value, w.BodyMax); return err },
	"proxy-connect-timeout": duration(func(w *wishes) *time.Duration { return &w.Connect }),
	"proxy-send-timeout":    duration(func(w *wishes) *time.Duration { return &w.Send }),
	"proxy-read-timeout":    duration(func(w *wishes) *time.Duration { return &w.Read }),

	"app-root":                target(func(w *wishes) *string { return &w.AppRoot }),
	"permanent-redirect":      target(func(w *wishes) *string { return &w.permanent }),
	"permanent-redirect-code": number(func(w *wishes) *int { return &w.permanentCode }, 300, 308),
	"temporal-redirect":       target(func(w *wishes) *string { return &w.Redirect }),
	"temporal-redirect-code":  number(func(w *wishes) *int { return &w.temporalCode }, 300, 307),

	"whitelist-source-range": prefixes(func(w *wishes) *[]netip.Prefix { return &w.whitelist }),
	"allowlist-source-range": prefixes(func(w *wishes) *[]netip.Prefix { return &w.Allow }),
	"denylist-source-range":  prefixes(func(w *wishes) *[]netip.Prefix { return &w.Deny }),

	"limit-rps":              number(func(w *wishes) *int { return &w.perSecond }, 0, 1e6),
	"limit-rpm":              number(func(w *wishes) *int { return &w.perMinute }, 0, 1e6),
	"limit-burst-multiplier": number(func(w *wishes) *int { return &w.burstFactor }, 1, 1000),
	"limit-whitelist":        prefixes(func(w *wishes) *[]netip.Prefix { return &w.Unlimited }),
	"limit-allowlist":        prefixes(func(w *wishes) *[]netip.Prefix { return &w.Unlimited }),

	"enable-cors":            truth(func(w *wishes) *bool { return &w.cors }),
	"cors-allow-origin":      corsOrigins,
	"cors-allow-methods":     words(func(w *wishes) *string { return &w.origins.Methods }),
	"cors-allow-headers":     words(func(w *wishes) *string { return &w.origins.Headers }),
	"cors-expose-headers":    words(func(w *wishes) *string { return &w.origins.Expose }),
	"cors-allow-credentials": truth(func(w *wishes) *bool { return &w.origins.Credentials }),
	"cors-max-age":           number(func(w *wishes) *int { return &w.origins.MaxAge }, -1, math.MaxInt32),
}

var defaultCORS = network.CORS{
	Origins:     []string{"*"},
	Methods:     "GET, PUT, POST, DELETE, PATCH, OPTIONS",
	Headers:     "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization",
	Credentials: true,
	MaxAge:      1728000,
}

func truth(of func(*wishes) *bool) setting {
	return func(w *wishes, value string) error {
		yes, err := strconv.ParseBool(value)
		if err != nil {
			return fmt.Errorf("%q is neither true nor false", value)
		}
		*of(w) = yes
		return nil
	}
}

func number(of func(*wishes) *int, least, most int) setting {
	return func(w *wishes, value string) error {
		n, err := strconv.Atoi(value)
		if err != nil || n < least || n > most {
			return fmt.Errorf("%q is no number from %d to %d", value, least, most)
		}
		*of(w) = n
		return nil
	}
}

// forever is as long as any timeout. People write a row of nines for it, which would overflow.
const forever = 10 * 365 * 24 * time.Hour

// duration takes seconds, and what other controllers have for them: 60s.
func duration(of func(*wishes) *time.Duration) setting {
	return func(w *wishes, value string) error {
		d, err := time.ParseDuration(value)
		if seconds, whole := strconv.ParseInt(value, 10, 64); whole == nil && seconds > 0 {
			d, err = time.Duration(min(seconds, int64(forever/time.Second)))*time.Second, nil
		}
		if err != nil || d <= 0 {
			return fmt.Errorf("%q is no number of seconds", value)
		}
		*of(w) = min(d, forever)
		return nil
	}
}

// size reads bytes as nginx has them: 8m, 1g, or 0 for any.
func size(value string, otherwise int64) (int64, error) {
	digits := strings.TrimRight(strings.ToLower(value), "kmg")
	n, err := strconv.ParseInt(digits, 10, 64)
	unit, known := map[string]int64{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}[strings.ToLower(value[len(digits):])]
	if err != nil || !known || n < 0 || n > math.MaxInt64/unit {
		return otherwise, fmt.Errorf("%q is no size such as 8m", value)
	}
	return n * unit, nil
}

// template takes text with variables.
func template(of func(*wishes) *string) setting {
	return func(w *wishes, value string) error {
		if strings.ContainsFunc(value, unicode.IsControl) {
			return fmt.Errorf("%q has control characters", value)
		}
		err := checkVariables(value)
		if err == nil {
			*of(w) = value
		}
		return err
	}
}

// target takes where to send somebody: a path, or an address of the web.
func target(of func(*wishes) *string) setting {
	return func(w *wishes, value string) error {
		if !absolute(value) && !strings.HasPrefix(value, "/") {
			return fmt.Errorf("%q is neither a path nor an address with http or https", value)
		}
		return template(of)(w, value)
	}
}

func prefixes(of func(*wishes) *[]netip.Prefix) setting {
	return func(w *wishes, value string) error {
		for text := range strings.SplitSeq(value, ",") {
			p, err := network.ParseRange(strings.TrimSpace(text))
			if err != nil {
				return err
			}
			*of(w) = append(*of(w), p)
		}
		return nil
	}
}

var wordList = regexp.MustCompile(`^[A-Za-z0-9_\-*, ]*$`)

func words(of func(*wishes) *string) setting {
	return func(w *wishes, value string) error {
		if value = strings.Join(strings.Fields(value), " "); !wordList.MatchString(value) {
			return fmt.Errorf("%q is no list of names", value)
		}
		*of(w) = value
		return nil
	}
}

var origin = regexp.MustCompile(`^(\*|null|[a-z][a-z0-9+.\-]*://(\*\.)?[A-Za-z0-9.\-]+(:\d+)?)$`)

// corsOrigins keeps the origins that it can read. A mistake must not bring back the default, which allows all.
func corsOrigins(w *wishes, value string) error {
	if value == "" {
		return errors.New("it is empty, which allows all origins")
	}
	w.origins.Origins = nil
	var wrong []string
	for text := range strings.SplitSeq(value, ",") {
		if text = strings.TrimSpace(text); origin.MatchString(text) {
			w.origins.Origins = append(w.origins.Origins, text)
		} else if text != "" {
			wrong = append(wrong, strconv.Quote(text))
		}
	}
	if wrong != nil {
		return fmt.Errorf("%s is no origin such as https://shop.example, and is left out", strings.Join(wrong, ", "))
	}
	return nil
}

func visible(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' })
}
