import assert from "node:assert/strict"
import { test } from "node:test"
import { javaMember, ottlaMember } from "./classic-members.js"

/** Of one of two members of the word count of Kafka Streams 4.3.1, with a standby replica. */
const subscription = Buffer.from(
  `
AAMAAAACADZqLUtTVFJFQU0tQUdHUkVHQVRFLVNUQVRFLVNUT1JFLTAwMDAwMDAwMDMtcmVwYXJ0aXRpb24AF3N0cmVhbXMtcGxhaW50ZXh0LWlucHV0
AAAAWwAAAAsAAAALZBb9OV+VQq+0id7YVIM4tAAAAA5sb2NhbGhvc3Q6NzAwMgAAAAIAAAABAAAAAAAAAAAAAAAA//8AAAABAAAAAQAAAAAAAAAA//8D
AAAAAAAAAAAAAAACADZqLUtTVFJFQU0tQUdHUkVHQVRFLVNUQVRFLVNUT1JFLTAwMDAwMDAwMDMtcmVwYXJ0aXRpb24AAAABAAAAAQAXc3RyZWFtcy1w
bGFpbnRleHQtaW5wdXQAAAABAAAAAQAAAAH//w==`,
  "base64",
)
const assignment = Buffer.from(
  `
AAMAAAACADZqLUtTVFJFQU0tQUdHUkVHQVRFLVNUQVRFLVNUT1JFLTAwMDAwMDAwMDMtcmVwYXJ0aXRpb24AAAABAAAAAQAXc3RyZWFtcy1wbGFpbnRl
eHQtaW5wdXQAAAABAAAAAQAAAWEAAAALAAAACwAAAAIAAAABAAAAAQAAAAAAAAAAAAAAAQAAAAAAAAABAAAAAQAAAAAAAAAAAAAAAQA2ai1LU1RSRUFN
LUFHR1JFR0FURS1TVEFURS1TVE9SRS0wMDAwMDAwMDAzLXJlcGFydGl0aW9uAAAAAAAAAAIAAAAAABdzdHJlYW1zLXBsYWludGV4dC1pbnB1dAAAAAEA
NmotS1NUUkVBTS1BR0dSRUdBVEUtU1RBVEUtU1RPUkUtMDAwMDAwMDAwMy1yZXBhcnRpdGlvbgAAAAIACWxvY2FsaG9zdAAAG1oAAAACAAAAAAAAAAEA
AAABAAAAAQAJbG9jYWxob3N0AAAbWQAAAAIAAAAAAAAAAAAAAAEAAAAAAAAAAgAJbG9jYWxob3N0AAAbWgAAAAEAAAABAAAAAAAJbG9jYWxob3N0AAAb
WQAAAAEAAAABAAAAAQAAAAB//////////w==`,
  "base64",
)

test("the tasks and the endpoint of a Java member are read from its bytes", () => {
  assert.deepEqual(javaMember({ subscription, assignment }), {
    endpoint: "localhost:7002",
    activeTasks: ["1_1", "0_1"],
    standbyTasks: ["1_0"],
  })
})

test("a member without readable data, as during a rebalance, has no tasks", () => {
  for (const read of [javaMember, ottlaMember])
    for (const length of [0, 150])
      assert.deepEqual(
        read({ subscription: subscription.subarray(0, length), assignment: assignment.subarray(0, length) }),
        {
          endpoint: null,
          activeTasks: [],
          standbyTasks: [],
        },
      )
})
