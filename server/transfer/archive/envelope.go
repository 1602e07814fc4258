package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/s2"
)

// Each object but the descriptor is an S2 stream, which has a checksum for each block. If it is encrypted, an age file contains that stream.
// The content begins with a line that names the cluster, and so tells the objects of another one.

const (
	blockBytes = 256 << 10
	ageMagic   = "age-encryption.org/"
)

// errKey means that an object is encrypted, and no identity fits.
var errKey = errors.New("the archive is encrypted")

// DamageError names an object that is missing or damaged.
type DamageError struct {
	Object string
	Cause  error
}

func (e *DamageError) Error() string {
	if errors.Is(e.Cause, fs.ErrNotExist) {
		return e.Object + " is missing"
	}
	return fmt.Sprintf("%s is damaged: %v", e.Object, e.Cause)
}

func isDamage(err error) bool { return errors.As(err, new(*DamageError)) }

func (a *Archive) firstLine() string { return "ringraft archive " + a.Cluster + "\n" }

// packer compresses and encrypts one object after the other.
type packer struct {
	*s2.Writer
	cipher io.WriteCloser // may be nil
}

func newPacker() *packer {
	return &packer{Writer: s2.NewWriter(nil, s2.WriterConcurrency(1), s2.WriterBlockSize(blockBytes))}
}

func (p *packer) begin(out io.Writer, firstLine string, recipients []age.Recipient) (err error) {
	p.cipher = nil
	if len(recipients) > 0 {
		p.cipher, err = age.Encrypt(out, recipients...)
		if err != nil {
			return err
		}
		out = p.cipher
	}
	p.Reset(out)
	_, err = io.WriteString(p, firstLine)
	return err
}

func (p *packer) end() error {
	err := p.Close()
	if err != nil || p.cipher == nil {
		return err
	}
	return p.cipher.Close()
}

// pack writes a whole object.
func (a *Archive) pack(out io.Writer, content io.Reader, recipients []age.Recipient) error {
	p := newPacker()
	if err := p.begin(out, a.firstLine(), recipients); err != nil {
		return err
	}
	if _, err := io.Copy(p, content); err != nil {
		return err
	}
	return p.end()
}

// put stores a small object, and returns its size.
func (a *Archive) put(ctx context.Context, name string, content []byte, recipients []age.Recipient) (int64, error) {
	var packed bytes.Buffer
	if err := a.pack(&packed, bytes.NewReader(content), recipients); err != nil {
		return 0, err
	}
	return int64(packed.Len()), a.store.Put(ctx, name, packed.Bytes())
}

// upload stores the object that write packs from about so many bytes, without having it in memory. It returns the size of the object.
func (a *Archive) upload(ctx context.Context, name string, plainBytes int64, write func(out io.Writer) error) (size int64, err error) {
	packed, sink := io.Pipe()
	var packing sync.WaitGroup
	defer packing.Wait()
	defer packed.Close()
	packing.Go(func() { sink.CloseWithError(write(sink)) })
	source := &meteredReader{source: packed, progress: func(n int) { size += int64(n) }, interrupted: ctx.Err}
	most := plainBytes + plainBytes/100 + blockBytes // if nothing can be compressed
	err = a.store.Upload(ctx, name, source, most)
	return size, err
}

// unpack passes the content of an object to decode. An error of decode counts as damage.
func (a *Archive) unpack(name string, packed io.Reader, decode func(*bufio.Reader) error) error {
	content, err := a.openEnvelope(packed)
	if err == nil {
		err = decode(content)
	}
	if err == nil || errors.Is(err, errKey) {
		return err
	}
	return &DamageError{name, err}
}

func (a *Archive) openEnvelope(packed io.Reader) (*bufio.Reader, error) {
	compressed, err := a.decrypt(bufio.NewReader(packed))
	if err != nil {
		return nil, err
	}
	content := bufio.NewReader(s2.NewReader(compressed, s2.ReaderMaxBlockSize(blockBytes), s2.ReaderAllocBlock(1<<10)))
	line, err := content.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	if string(line) != a.firstLine() {
		return nil, errors.New("it belongs to another cluster")
	}
	return content, nil
}

func (a *Archive) decrypt(packed *bufio.Reader) (io.Reader, error) {
	magic, _ := packed.Peek(len(ageMagic)) // the next read has the error
	if string(magic) != ageMagic {
		return packed, nil
	}
	if len(a.keys.Identities) == 0 {
		return nil, fmt.Errorf("%w; name the file with its private key in --identity", errKey)
	}
	plain, err := age.Decrypt(packed, a.keys.Identities...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, fmt.Errorf("%w with another key than that in --identity", errKey)
	}
	return plain, err
}

// get opens an object that should be there.
func (a *Archive) get(ctx context.Context, name string) (io.ReadCloser, error) {
	object, err := a.store.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &DamageError{name, err}
	}
	return object, err
}

// read is unpack for an object in the store. progress gets the number of bytes of each read, and may be nil.
func (a *Archive) read(ctx context.Context, name string, progress func(int), decode func(*bufio.Reader) error) error {
	object, err := a.get(ctx, name)
	if err != nil {
		return err
	}
	defer object.Close()
	source := &meteredReader{source: object, progress: progress, interrupted: ctx.Err}
	err = a.unpack(name, source, decode)
	return cmp.Or(source.failure, err)
}

// meteredReader remembers a failure of its source, which is no damage of an object.
type meteredReader struct {
	source      io.Reader
	progress    func(int) // may be nil
	interrupted func() error
	failure     error
}

func (r *meteredReader) Read(b []byte) (int, error) {
	n, err := r.source.Read(b)
	err = cmp.Or(err, r.interrupted())
	if err != nil && err != io.EOF {
		r.failure = err
	}
	if r.progress != nil {
		r.progress(n)
	}
	return n, err
}
