import assert from "node:assert/strict"
import { test } from "node:test"
import { csvOf } from "./csv.js"

const cell = (value: string | number | null) => csvOf([[value]]).slice(1, -2)

test("a file has a byte-order mark, CRLF, and quotes around text", () =>
  assert.equal(
    csvOf([
      ["é", 'a "b",\nc'],
      [-1, null],
    ]),
    '\ufeff"é","a ""b"",\nc"\r\n-1,\r\n',
  ))

test("no cell starts a formula", () => {
  for (const start of ["", " ", "\t", "\r", "\n ", "\0", '"'])
    for (const sign of ["=", "+", "-", "@", "＝"]) assert.match(cell(`${start}${sign}1+1`), /^"'/)
})

test("only a mark at the start of a cell differs from the value", () => {
  for (const text of ["call;+49 30 123", "[\n  -5\n]", "a\t=1", "12", "2027-01-03T10:00:00.000Z"])
    assert.equal(cell(text), `"${text}"`)
  assert.deepEqual(["=1;=2", "'a"].map(cell), [`"'=1;=2"`, `"''a"`])
})

test("a text that a spreadsheet would convert stays text", () => {
  for (const text of ["007", "12345678901234567", "9919E5", "1.10", "1,5", ".5", "5%", "0:12", "2027-01-03", "true"])
    assert.equal(cell(text), `"'${text}"`)
})
