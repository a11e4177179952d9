import assert from "node:assert/strict"
import { test } from "node:test"
import type { Api } from "./message.js"
import { fetch } from "./messages/fetch.js"
import { shareFetch } from "./messages/share-fetch.js"
import { errorFinder } from "./response-errors.js"

test("the error codes of all levels are found, as far as the version has them", () => {
  const response = {
    errorCode: 1,
    responses: [{}, { partitions: [{ errorCode: 0 }, { errorCode: 2, acknowledgeErrorCode: 3 }] }],
  }
  const codes = (api: Api, version: number) => {
    const found: number[] = []
    errorFinder(api, version)(response, (code) => found.push(code))
    return found
  }
  assert.deepEqual([codes(fetch, 4), codes(fetch, 12), codes(shareFetch, 1)], [[2], [1, 2], [1, 2, 3]])
})
