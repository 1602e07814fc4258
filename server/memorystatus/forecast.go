package memorystatus

import (
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/shard/health"
)

// HitRateAt returns the hit rate at one of the forecast's sizes, or "-".
func HitRateAt(c forecast.Curve, size int) string {
	p, known := c.At(size)
	if !known {
		return "-"
	}
	return strings.TrimSpace(fmt.Sprintf("%s %.0f%%", p.Bound, 100*p.HitRate))
}

// EvictedAge returns for how long evicted keys were unused, or "-".
func EvictedAge(c forecast.Curve) string {
	if c.EvictedAge == nil {
		return "-"
	}
	return strings.TrimSpace(c.EvictedAge.Bound + " " + health.Roughly(c.EvictedAge.Millis))
}

// ForecastSummary is the line that goes with the advice to add memory.
func ForecastSummary(c forecast.Curve) string {
	text := "no forecast for more memory: " + c.Reason
	if c.Reason == "" {
		text = fmt.Sprintf("the hit rate is %s: expect %s with twice the memory, and %s with four times",
			HitRateAt(c, forecast.Current), HitRateAt(c, forecast.Current+1), HitRateAt(c, forecast.Current+2))
	}
	if c.EvictedAge != nil {
		text += "; evicted keys were unused for " + EvictedAge(c)
	}
	return text
}
