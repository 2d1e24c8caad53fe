package idempotency_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
)

func newForm(body string) *http.Request {
	r := newRequest("k", body)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}

// newUpload returns a form with the field "item" and the file "scan". Each has a new boundary.
func newUpload(item, filename, content string) *http.Request {
	const part = "--%[1]s\r\nContent-Disposition: form-data; name="
	const form = part + "item\r\n\r\n%s\r\n" + part + "scan; filename=%[3]s\r\n\r\n%s\r\n--%[1]s--\r\n"
	boundary := rand.Text()
	r := newRequest("k", fmt.Sprintf(form, boundary, item, filename, content))
	r.Header.Set("Content-Type", "multipart/form-data; boundary="+boundary)
	return r
}

// behind returns h behind a middleware.
func behind(middleware func(*http.Request), h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		middleware(r)
		h.ServeHTTP(w, r)
	})
}

// checkCSRF parses the form, as a search for its token does.
func checkCSRF(r *http.Request) { r.PostFormValue("token") }

// echoForm answers with the item and the content of the scan.
func echoForm(w http.ResponseWriter, r *http.Request, _ pgx.Tx) error {
	w.WriteHeader(http.StatusCreated)
	fmt.Fprint(w, r.PostFormValue("item"))
	if r.MultipartForm == nil {
		return nil
	}
	file, _, err := r.FormFile("scan")
	if err != nil {
		return err
	}
	_, err = io.Copy(w, file)
	return errors.Join(err, file.Close())
}

// A CSRF check had parsed the form, which consumes the body. Every request got 500.
func TestForm_ParsedBefore(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, want    string
		first, repeat *http.Request
		others        []*http.Request
	}{
		{"Fields", "book", newForm("item=book&n=1&n=2"), newForm("item=book&n=1&n=2"), []*http.Request{
			newForm("item=pen&n=1&n=2"), newForm("item=book&n=2&n=1"), newForm("item=book&n=12"), newForm(""),
		}},
		{"Upload", "bookPDF", newUpload("book", "a", "PDF"), newUpload("book", "a", "PDF"), []*http.Request{
			newUpload("pen", "a", "PDF"), newUpload("book", "b", "PDF"), newUpload("book", "a", "PNG"), newForm("item=book"),
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			h := behind(checkCSRF, b.keys(t, idempotency.Config{}).Handler(afterInsert(echoForm)))

			first := serve(h, tt.first)

			require.Equal(t, 201, first.Status)
			require.Equal(t, tt.want, first.Body)
			require.Equal(t, first.replayed(), serve(h, tt.repeat))
			for _, other := range tt.others {
				require.Equal(t, 422, serve(h, other).Status)
			}
			require.Equal(t, 1, b.count(t, "orders"))
		})
	}
}

// Without a parsed form, consumed bodies cannot be told apart. That is the server's
// fault, but a closed body was answered with 400 and was not logged.
func TestForm_Refused(t *testing.T) {
	t.Parallel()

	drain := func(r *http.Request) { _, _ = io.ReadAll(r.Body) }
	chunked := func(r *http.Request) *http.Request { r.ContentLength = -1; return r }
	long := strings.Repeat("x", 501)
	tests := []struct {
		name       string
		request    *http.Request
		middleware func(*http.Request)
		status     int
	}{
		{"ReadBeforeParsing", newForm("item=book"), func(r *http.Request) { drain(r); checkCSRF(r) }, 500},
		{"NoForm", newRequest("k", "{}"), func(r *http.Request) { checkCSRF(r); r.PostForm.Set("user", "ann"); drain(r) }, 500},
		{"Streamed", newUpload("book", "a", "PDF"), func(r *http.Request) { _, _ = r.MultipartReader(); drain(r) }, 500},
		{"Closed", chunked(newRequest("k", "{}")), func(r *http.Request) { drain(r); _ = r.Body.Close() }, 500},
		{"LargeField", chunked(newForm("item=" + long)), checkCSRF, 413},
		{"LargeFile", chunked(newUpload("book", "a", long)), checkCSRF, 413},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			server := listen(t, behind(tt.middleware, b.keys(t, idempotency.Config{MaxBody: 500}).Handler(placeOrder)))

			a, err := send(server, tt.request)

			require.NoError(t, err)
			require.Equal(t, tt.status, a.Status)
			require.Equal(t, tt.status == 500, b.log.Has("ERROR", "must restore Request.Body"))
			require.Zero(t, b.count(t, "orders"))
		})
	}
}

// The server removes the temporary files of its own request only. Each run of a handler
// parsed a copy, and left its upload on the disk.
func TestForm_TemporaryFilesAreRemoved(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var files []*multipart.FileHeader
	h := b.keys(t, idempotency.Config{}).Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		require.NoError(t, r.ParseMultipartForm(0))
		files = append(files, r.MultipartForm.File["scan"]...)
		switch len(files) {
		case 1:
			panic("a bug")
		case 2:
			return &pgconn.PgError{Code: "40001"}
		}
		return echoForm(w, r, tx)
	})

	require.Panics(t, func() { serve(h, newUpload("book", "a", "PDF")) })
	require.Equal(t, "bookPDF", serve(h, newUpload("book", "a", "PDF")).Body)

	require.Len(t, files, 3)
	for _, file := range files {
		_, err := file.Open()
		require.ErrorIs(t, err, fs.ErrNotExist)
	}
}

// Middleware that has parsed an upload may still need its files after the handler.
func TestForm_FilesOfMiddlewareStay(t *testing.T) {
	t.Parallel()

	b, r := setup(t), newUpload("book", "a", "PDF")
	require.NoError(t, r.ParseMultipartForm(0))
	defer func() { require.NoError(t, r.MultipartForm.RemoveAll()) }()

	require.Equal(t, "bookPDF", serve(b.keys(t, idempotency.Config{}).Handler(echoForm), r).Body)

	file, _, err := r.FormFile("scan")
	require.NoError(t, err)
	require.NoError(t, file.Close())
}

// Later releases must compute this fingerprint.
func TestForm_StoredFingerprint(t *testing.T) {
	t.Parallel()

	b := setup(t)

	serve(behind(checkCSRF, b.keys(t, idempotency.Config{}).Handler(echoForm)), newUpload("book", "a", "PDF"))

	require.Equal(t, 1, b.count(t, `responses WHERE fingerprint = '6f5ea83a-4c13-87a2-820c-df5c1aff4b62'`))
}
