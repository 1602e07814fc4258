package pubsub

import (
	"math"
	"testing"
	"time"
)

func (in *inbox) want(t *testing.T, messages int64, disconnected bool) {
	t.Helper()
	if in.Load() != messages || in.disconnected.Load() != disconnected {
		t.Errorf("%d messages, disconnected: %v; want %d, %v", in.Load(), in.disconnected.Load(), messages, disconnected)
	}
}

func TestALostAnswerRepeatsNoMessage(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		in := c.node("n2").subscribe(ChannelTopic, "news")
		c.node("n2").mute.Store(3)
		for range 5 {
			c.node("n1").Send(t.Context(), publication("news"))
		}
		c.maintain()
		in.want(t, 5, false)
	})
}

func TestABacklogIsDeliveredOrItsLossDisconnects(t *testing.T) {
	restartPublisher := func(c *testCluster) {
		c.node("n1").peers.Close()
		c.start("n1")
	}
	flood := func(c *testCluster) {
		c.node("n1").Send(c.t.Context(), Message{Channel: []byte("news"), Message: make([]byte, maxBacklog)})
	}
	for name, test := range map[string]struct {
		meanwhile func(*testCluster)
		messages  int64
	}{
		"a short outage":   {func(*testCluster) {}, 1},
		"a long outage":    {func(*testCluster) { time.Sleep(maxRetryTime) }, 0},
		"a full queue":     {flood, 0},
		"a dead publisher": {restartPublisher, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				early := c.node("n2").subscribe(ChannelTopic, "news")
				bystander := c.node("n3").subscribe(ChannelTopic, "other")
				c.node("n2").losses.Store(math.MaxInt64)
				c.node("n1").Send(t.Context(), publication("news"))
				c.maintain()
				test.meanwhile(c)
				c.maintain()
				c.maintain()
				late := c.node("n2").subscribe(ChannelTopic, "news")
				c.node("n2").losses.Store(0)
				c.maintain()
				restartPublisher(c) // without a backlog, that is no gap
				c.maintain()
				c.maintain()
				early.want(t, test.messages, test.messages == 0)
				late.want(t, 0, false)
				bystander.want(t, 0, false)
			})
		})
	}
}

func TestALateAnnouncementDisconnectsOnlyAfterAMessage(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		known := c.node("n2").subscribe(ChannelTopic, "known")
		for channel, published := range map[string]bool{"quiet": false, "busy": true} {
			c.node("n1").losses.Store(math.MaxInt64)
			in := c.node("n2").subscribe(ChannelTopic, channel)
			if published {
				c.node("n1").Send(t.Context(), publication(channel))
			}
			c.node("n1").losses.Store(0)
			c.maintain()
			in.want(t, 0, published)
		}
		known.want(t, 0, false)
	})
}

func TestALongMessageReachesANodeThatAnswers(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		in := c.node("n2").subscribe(ChannelTopic, "news")
		c.node("n1").Send(t.Context(), Message{Channel: []byte("news"), Message: make([]byte, maxBacklog)})
		c.maintain()
		in.want(t, 1, false)
	})
}
