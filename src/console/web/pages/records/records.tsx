export function TopicRecords({ topic }: { readonly topic: string }) {
  return <p>{topic}</p>
}
