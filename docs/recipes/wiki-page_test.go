package recipes

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// readPage returns a page and its entity tag.
func readPage(url string) (text, etag string, err error) {
	res, err := http.Get(url)
	if err != nil {
		return "", "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	return string(b), res.Header.Get("ETag"), err
}

// savePage writes a page, unless its ETag has changed.
func savePage(url, text, etag string) (saved bool, err error) {
	req, err := http.NewRequest(http.MethodPut, url, strings.NewReader(text))
	if err != nil {
		return false, err
	}
	if etag != "" {
		req.Header.Set("If-Match", etag)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return true, nil
	case http.StatusPreconditionFailed:
		return false, nil // show both versions, and ask
	}
	return false, fmt.Errorf("the page cannot be saved: %s", res.Status)
}

func TestWikiPage(t *testing.T) {
	k := newKitchen(t)
	defer http.DefaultClient.CloseIdleConnections()
	url := "http://" + k.nodes.HTTP()[0] + "/page"
	for _, test := range []struct {
		tagged bool
		want   string
	}{{false, "bob's"}, {true, "ann's"}} { // without the tag, Bob's old page replaces Ann's new one
		k.set("page", "first")
		_, tag, err := readPage(url) // Ann and Bob open the page, and edit it for two minutes
		k.must(err)
		if !test.tagged {
			tag = ""
		}
		for _, text := range []string{"ann's", "bob's"} {
			saved, err := savePage(url, text, tag)
			k.must(err)
			if saved != (text == "ann's" || !test.tagged) {
				t.Errorf("%s page is saved: %v", text, saved)
			}
		}
		k.want("page", test.want)
	}
}
