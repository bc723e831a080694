package ingress

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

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

	"rewrite-target": func(w *wishes, value string) error {
		if rest := group.ReplaceAllString(value, ""); strings.ContainsAny(rest, "$?") {
			return errors.New("only a path with $1 to $9 can be had")
		}
		w.Rewrite = value
		return nil
	},
	"upstream-vhost": func(w *wishes, value string) error {
		if strings.ContainsAny(value, "$ ") {
			return errors.New("only the name of a host can be had")
		}
		w.Host = value
		return nil
	},
	"backend-protocol": func(w *wishes, value string) error {
		value = strings.ToUpper(value)
		if !slices.Contains([]string{"HTTP", "HTTPS", "GRPC", "GRPCS"}, value) {
			return fmt.Errorf("%q is none of HTTP, HTTPS, GRPC and GRPCS", value)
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
	"temporal-redirect": func(w *wishes, value string) error {
		w.RedirectCode = 302
		return target(func(w *wishes) *string { return &w.Redirect })(w, value)
	},

	"whitelist-source-range": prefixes(func(w *wishes) *[]netip.Prefix { return &w.Allow }),
	"allowlist-source-range": prefixes(func(w *wishes) *[]netip.Prefix { return &w.Allow }),
	"denylist-source-range":  prefixes(func(w *wishes) *[]netip.Prefix { return &w.Deny }),

	"limit-rps":              func(w *wishes, value string) error { return w.limit(value, 60) },
	"limit-rpm":              func(w *wishes, value string) error { return w.limit(value, 1) },
	"limit-burst-multiplier": number(func(w *wishes) *int { return &w.burstFactor }, 1, 1000),

	"enable-cors":            truth(func(w *wishes) *bool { return &w.cors }),
	"cors-allow-origin":      corsOrigins,
	"cors-allow-methods":     words(func(w *wishes) *string { return &w.origins.Methods }),
	"cors-allow-headers":     words(func(w *wishes) *string { return &w.origins.Headers }),
	"cors-expose-headers":    words(func(w *wishes) *string { return &w.origins.Expose }),
	"cors-allow-credentials": truth(func(w *wishes) *bool { return &w.origins.Credentials }),
	"cors-max-age":           number(func(w *wishes) *int { return &w.origins.MaxAge }, 0, math.MaxInt32),
}

var defaultCORS = network.CORS{
	Origins:     []string{"*"},
	Methods:     "GET, PUT, POST, DELETE, PATCH, OPTIONS",
	Headers:     "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization",
	Credentials: true,
	MaxAge:      1728000,
}

var group = regexp.MustCompile(`\$[1-9]`)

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

// duration takes seconds, and what other controllers have for them: 60s.
func duration(of func(*wishes) *time.Duration) setting {
	return func(w *wishes, value string) error {
		if _, err := strconv.Atoi(value); err == nil {
			value += "s"
		}
		d, err := time.ParseDuration(value)
		if err != nil || d <= 0 {
			return fmt.Errorf("%q is no number of seconds", value)
		}
		*of(w) = d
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

// target takes where to send somebody: a path, or an address of the web.
func target(of func(*wishes) *string) setting {
	return func(w *wishes, value string) error {
		to, err := url.Parse(value)
		if err != nil || strings.Contains(value, "$") || to.Scheme != "http" && to.Scheme != "https" && !strings.HasPrefix(value, "/") {
			return fmt.Errorf("%q is neither a path nor an address with http or https", value)
		}
		*of(w) = value
		return nil
	}
}

func prefixes(of func(*wishes) *[]netip.Prefix) setting {
	return func(w *wishes, value string) error {
		for text := range strings.SplitSeq(value, ",") {
			text = strings.TrimSpace(text)
			p, err := netip.ParsePrefix(text)
			if a, noPrefix := netip.ParseAddr(text); noPrefix == nil {
				p, err = netip.PrefixFrom(a, a.BitLen()), nil
			}
			if err != nil {
				return fmt.Errorf("%q is no range of addresses", text)
			}
			*of(w) = append(*of(w), p.Masked())
		}
		return nil
	}
}

// limit takes the tighter of two limits.
func (w *wishes) limit(value string, perMinute float64) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 {
		return fmt.Errorf("%q is no number of requests", value)
	}
	if rate := float64(n) * perMinute; rate > 0 && (w.perMinute == 0 || rate < w.perMinute) {
		w.perMinute = rate
	}
	return nil
}

var wordList = regexp.MustCompile(`^[A-Za-z0-9_\-*, ]*$`)

func words(of func(*wishes) *string) setting {
	return func(w *wishes, value string) error {
		if !wordList.MatchString(value) {
			return fmt.Errorf("%q is no list of names", value)
		}
		*of(w) = value
		return nil
	}
}

var origin = regexp.MustCompile(`^(\*|[a-z][a-z0-9+.\-]*://(\*\.)?[A-Za-z0-9.\-]+(:\d+)?)$`)

func corsOrigins(w *wishes, value string) error {
	var all []string
	for text := range strings.SplitSeq(value, ",") {
		if text = strings.TrimSpace(text); !origin.MatchString(text) {
			return fmt.Errorf("%q is no origin such as https://shop.example", text)
		}
		all = append(all, text)
	}
	w.origins.Origins = all
	return nil
}
