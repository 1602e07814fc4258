package access

import (
	"errors"
	"testing"
)

func TestAdmissionFollowsThePresentUsers(t *testing.T) {
	t.Parallel()
	admin := Rights{May: Admin}
	protected := []Account{{Name: defaultUser, Rights: admin}}
	reopened := []Account{{Name: defaultUser, NoPass: true, Rights: admin}}
	local := Origin{Local: true}
	certified := Origin{Certified: true}
	d := NewDirectory()
	for i, step := range []struct {
		users []Account
		from  Origin
		want  string
	}{
		{nil, local, "in"}, {nil, certified, "in"}, {nil, Origin{}, "barred"},
		{protected, local, "out"}, {protected, Origin{}, "out"},
		{reopened, local, "in"}, {reopened, Origin{}, "barred"},
	} {
		d.Set(step.users)
		u := d.AdmitRedis(d.Visitor(step.from), func() Origin { return step.from })
		got := "out"
		switch {
		case u.Barred():
			got = "barred"
		case u.MayAll():
			got = "in"
		}
		if got != step.want {
			t.Errorf("step %d: %s, want %s", i, got, step.want)
		}
		_, err := d.LogIn(t.Context(), step.from, defaultUser, "any")
		if errors.Is(err, ErrProtected) != (step.want == "barred") {
			t.Errorf("step %d: a login gets %v", i, err)
		}
	}
}
