/** Formats the subject of a certificate exactly as Java's `X500Principal.getName()`, because ACLs contain that text. */
import { Der, tags } from "./der.js"

/** Other attributes, such as emailAddress, are written as their number and their value in hexadecimal. */
const keywords: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.1": "UID",
  "0.9.2342.19200300.100.1.25": "DC",
}

const textTags: readonly number[] = [
  tags.utf8String,
  tags.printableString,
  tags.t61String,
  tags.ia5String,
  tags.generalString,
  tags.bmpString,
]

export function subjectOf(certificate: Buffer): Der {
  const body = new Der(certificate).at(0)
  // Certificates of version 1 have no field for the version.
  return body.at(body.at(0).tag === tags.explicit ? 5 : 4)
}

export const distinguishedName = (certificate: Buffer): string =>
  subjectOf(certificate)
    .children.map((part) => part.children.map(attribute).join("+"))
    .reverse()
    .join(",")

function attribute(pair: Der): string {
  const { oid } = pair.at(0)
  const value = pair.at(1)
  const keyword = keywords[oid]
  if (keyword === undefined || !textTags.includes(value.tag)) return `${keyword ?? oid}=#${value.bytes.toString("hex")}`
  // Java 17 reads all types of text as UTF-8.
  const text = value.content
    .toString("utf8")
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/[ \r]+/g, (spaces: string, at: number, all: string) =>
      at === 0 || at + spaces.length === all.length ? spaces.replace(/./gs, "\\$&") : spaces,
    )
  return `${keyword}=${text}`
}
