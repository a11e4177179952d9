// Uses the generated Go client. ../openapi-clients.ts has the expected output.
package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"

	api "github.com/GIT_USER_ID/GIT_REPO_ID"
)

func must[T any](result T, _ *http.Response, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func text(value string) api.NullableString { return *api.NewNullableString(&value) }

func main() {
	configuration := api.NewConfiguration()
	configuration.Servers = api.ServerConfigurations{{URL: os.Args[1]}}
	client := api.NewAPIClient(configuration)
	produce, consume, topic, group, ctx := client.ProduceAPI, client.ConsumeAPI, os.Args[2], os.Args[2], context.Background()

	message := api.Message{Key: text("a"), Value: text("b25l"), Headers: map[string]*string{"trace_id": api.PtrString("abc")}}
	message.SetPartitionNil()
	message.SetTimestamp(1700000000000)
	fmt.Println("published", must(produce.Publish(ctx, topic).Message(message).Execute()).Timestamp)
	publish := func(messages []api.BatchMessage) *api.PublishBatchResult {
		return must(produce.PublishBatch(ctx, topic).PublishBatchBody(*api.NewPublishBatchBody(messages)).Execute())
	}
	fmt.Println("batch", publish([]api.BatchMessage{{Value: text("dHdv")}, {Key: text("a"), Value: *api.NewNullableString(nil)}}).Offsets[1])
	mixed := []api.BatchMessage{{ValueJson: map[string]int{"n": 1}}, {ValueText: text(strings.Repeat("x", 1500000))}}
	_, _, err := produce.PublishBatch(ctx, topic).PublishBatchBody(*api.NewPublishBatchBody(mixed)).Execute()
	for _, result := range err.(*api.GenericOpenAPIError).Model().(api.BatchProblem).Results {
		if result.Error != nil {
			fmt.Println("failed", result.Index, result.Error.KafkaError.Name)
		}
	}

	must(consume.Subscribe(ctx, group).SubscribeBody(*api.NewSubscribeBody([]string{topic})).Execute())
	pollToEnd := func() {
		for last := int64(-1); last < 3; {
			for _, each := range must(consume.Poll(ctx, group).MaxRecords(500).Execute()).Messages {
				header := "-"
				if len(each.Headers) > 0 {
					header = each.Headers[0].GetValue()
				}
				fmt.Println("polled", each.Offset, cmp.Or(each.GetKey(), "-"), cmp.Or(each.GetValue(), "-"), header)
				last = each.Offset
			}
		}
	}
	pollToEnd()
	offsets := api.CommitOffsetsBody{Offsets: map[string]map[string]int64{topic: {"0": 4}}}
	fmt.Println("committed", must(consume.CommitOffsets(ctx, group).CommitOffsetsBody(offsets).Execute()).Offsets[topic]["0"])
	seek := api.NewSeekBody(topic, 0)
	seek.SetOffset(api.SeekBodyOffset{Int64: api.PtrInt64(3)})
	must(consume.Seek(ctx, group).SeekBody(*seek).Execute())
	pollToEnd()
}
