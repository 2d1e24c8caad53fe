package doctor_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/buckets"
)

func TestBuckets(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		ranges []string
		want   []string
	}{
		{name: "NoBuckets", ranges: []string{"none", "none"}},
		{name: "Complete", ranges: []string{"4-7/8", "0-3/8"}, want: []string{"ok "}},
		{name: "Alone", ranges: []string{"0-3/8"}, want: []string{"not checked 4-7/8"}},
		{name: "NoOwner", ranges: []string{"1-2/8", "4-6/8"}, want: []string{"problem 0-0/8", "problem 3-3/8", "problem 7-7/8"}},
		{name: "TwoOwners", ranges: []string{"0-4/8", "3-7/8"}, want: []string{"problem 3-4/8"}},
		{name: "OneTakesEveryMessage", ranges: []string{"none", "4-7/8"}, want: []string{"problem 4-7/8"}},
		{name: "OtherCount", ranges: []string{"0-3/8", "4-15/16"}, want: []string{"problem "}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var owners []doctor.Owner
			for i, text := range tt.ranges {
				r, _ := buckets.Parse(text) // "none" gives the zero range
				owners = append(owners, doctor.Owner{Name: fmt.Sprint("db", i), Ranges: map[string]buckets.Range{"shipping": r}})
			}

			var got []string
			for _, f := range doctor.Buckets(owners, "") {
				got = append(got, f.Level.String()+" "+f.Object)
			}

			require.Equal(t, tt.want, got)
			require.Empty(t, doctor.Buckets(owners, "billing"))
		})
	}
}

// A split left out the second Kafka consumer of a database, and the doctor did not mention it.
func TestBuckets_ConsumerWithoutBuckets(t *testing.T) {
	t.Parallel()

	both := doctor.Owner{Ranges: map[string]buckets.Range{"shipping": {Last: 3, Count: 8}, "billing": {}}}
	for want, owners := range map[doctor.Level][]doctor.Owner{doctor.NotChecked: {both}, doctor.Warning: {both, both}, doctor.OK: {both, {}}} {
		findings := doctor.Buckets(owners, "billing")

		require.Len(t, findings, 1)
		require.Equal(t, want, findings[0].Level)
	}
}
