// Package amqpnodes reads a URL that may name several nodes of one RabbitMQ cluster.
//
// A list has one of two forms. White space may surround its commas.
//
//	amqp://user:password@a:5672,b:5672/vhost
//	amqp://user:password@a:5672/vhost,amqp://user:password@b:5672/vhost
//
// If a user writes a list in another form, a URL parser usually reads it as one node with an odd host,
// password or path. This package refuses such lists. A comma that is only a character of a password or
// path stays a part of it.
package amqpnodes

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"strings"
)

// The errors never quote the text, which may hold a password.
var (
	errUnclear = errors.New("separate nodes by commas, as in user:password@a,b/path, or list whole URLs; " +
		"percent-encode reserved characters of a password or path")
	errCredentials = errors.New("give a user in each URL of the list, or in none")
	errPaths       = errors.New("all URLs of the list need the same virtual host or path")
)

var (
	// nextURL matches the comma between two URLs, and captures the second one's scheme.
	nextURL = regexp.MustCompile(`\s*,\s*([[:alpha:]]+://)`)

	// nextHost matches the comma between two hosts.
	nextHost = regexp.MustCompile(`\s*,\s*`)

	// parts captures the scheme, the credentials with their @, the hosts, the path, and the rest.
	parts = regexp.MustCompile(`(?s)^([^/?#]*://)([^/?#]*@)?([^/?#]*)([^?#]*)(.*)$`)

	// singleHost matches a host that has no separator. It may be empty, which means the default.
	singleHost = regexp.MustCompile(`^[^\s;&+=|]*$`)

	// listedHost matches a name or an IP address, with or without a port. A number alone is a stray port.
	listedHost = regexp.MustCompile(`^(?:\[[^\]]+\]|[\pL\d_.-]*[\pL.][\pL\d_.-]*)(?::\d+)?$`)

	// The remaining patterns recognize a malformed list, whose further nodes are hidden in another part of
	// the URL.

	// nodeInCredentials matches "user:password@a,user:password@". A URL parser would read the first node
	// as a part of the password.
	nodeInCredentials = regexp.MustCompile(`@[\pL\d_.:\[\]-]+(?::\d+[,;]|[,;].*:)|^[^:]*@[^:]*[,;]`)

	// nodeInPath matches "/,b", "/vhost,b/vhost" and "/vhost,user:password@b".
	nodeInPath = regexp.MustCompile(`^/[,;]|[,;].*(?:/|:.*@)`)

	// nodeAtEnd matches a host with a port, or a URL, anywhere after the first host.
	nodeAtEnd = regexp.MustCompile(`[,;][\pL\d_.:\[\]-]+:\d+(?:$|[,;/?])|://`)
)

// Split returns one URL for each node in text, in the given order. It returns the URL of
// a single node unchanged, and the caller must still parse each result.
func Split(text string) ([]string, error) {
	var nodes []string
	for _, item := range splitURLs(text) {
		more, err := splitHosts(item)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, more...)
	}
	if len(nodes) == 1 {
		return nodes, nil
	}
	if err := checkList(nodes); err != nil {
		return nil, err
	}
	return nodes, nil
}

// splitURLs cuts text at each comma that a scheme follows.
func splitURLs(text string) (urls []string) {
	start := 0
	for _, match := range nextURL.FindAllStringSubmatchIndex(text, -1) {
		comma, scheme := match[0], match[2]
		urls = append(urls, text[start:comma])
		start = scheme
	}
	return append(urls, text[start:])
}

// splitHosts returns a copy of one URL for each of its hosts.
func splitHosts(text string) (urls []string, err error) {
	match := parts.FindStringSubmatch(text)
	if match == nil {
		return []string{text}, nil // The text is no URL. The caller's parser reports that.
	}
	scheme, credentials, hosts, path, rest := match[1], match[2], match[3], match[4], match[5]
	if nodeInCredentials.MatchString(credentials) || nodeInPath.MatchString(path) || nodeAtEnd.MatchString(path+rest) {
		return nil, errUnclear
	}
	for _, host := range nextHost.Split(hosts, -1) {
		if !singleHost.MatchString(host) {
			return nil, errUnclear
		}
		urls = append(urls, scheme+credentials+host+path+rest)
	}
	return urls, nil
}

// checkList refuses a list in which a node would get a default that the others do not
// have. Such a node would be localhost, log in as a guest, or use another virtual host.
func checkList(nodes []string) error {
	var first *url.URL
	for _, node := range nodes {
		u, err := url.Parse(node)
		if err != nil || !listedHost.MatchString(u.Host) {
			return errUnclear
		}
		// An @ after the host shows that a password was mistaken for a list. For example, the password "1,b/x"
		// makes amqp://user:1,b/x@a look like the hosts "user:1" and "b" with the path "/x@a". A comma at the
		// end of a node is refused too: it may be a stray separator, which would become part of the path.
		afterHost := u.EscapedPath() + u.RawQuery + u.EscapedFragment()
		first = cmp.Or(first, u)
		switch {
		case strings.Contains(afterHost, "@"), strings.HasSuffix(node, ","):
			return errUnclear
		case (u.User == nil) != (first.User == nil):
			return errCredentials
		case virtualHost(u) != virtualHost(first):
			return errPaths
		}
	}
	return nil
}

func virtualHost(u *url.URL) string { return cmp.Or(strings.TrimPrefix(u.Path, "/"), "/") }
