import { useContext, useEffect, useState } from 'preact/hooks'
import type { CopyData, RecordData } from '../../record-data.ts'
import { type Copied, CopyButton } from '../clipboard.tsx'
import { Dialog, Opener } from '../dialog.tsx'
import { get, type Loaded, request } from '../loading.ts'
import { Trouble } from '../parts.tsx'
import { pathOf } from '../place.ts'
import { useDecoders } from './decoders.tsx'
import { ProduceCopy } from './produce.tsx'
import type { RecordDialogProps } from './sending.tsx'
import { ShownTopicId, useShownTopic, withTopicId } from './shown-topic.ts'

/** The buttons that copy a record. They load it again, since a page cuts long fields short. */
export function CopyButtons({ topic, record }: Omit<RecordDialogProps, 'close'>) {
  const path = withTopicId(useCopyPath(topic, record), useContext(ShownTopicId))
  const wholeRecord = async (): Promise<Copied> => [
    (await request<CopyData>(path)).json,
    'The record is copied, as JSON.',
  ]
  return (
    <>
      {record.value !== null && (
        <CopyButton key={`${path} value`} label="Copy value" load={() => wholeValue(path)} />
      )}
      <CopyButton key={path} label="Copy record" load={wholeRecord} />
      <Opener label="Produce a copy">
        {(close) => <LoadedCopy {...{ topic, record, close }} />}
      </Opener>
    </>
  )
}

function useCopyPath(topic: string, { partition, offset }: RecordData): string {
  const path = pathOf('topics', topic, 'records', partition, offset, 'copy')
  return `${path}?${new URLSearchParams(useDecoders())}`
}

async function wholeValue(path: string): Promise<Copied> {
  const { value } = await request<CopyData>(path)
  if (value?.text === undefined) return [value?.base64 ?? '', 'The value is copied, in Base64.']
  return [value.text, value.schema ? 'The value is copied, as JSON.' : 'The value is copied.']
}

function LoadedCopy(props: RecordDialogProps) {
  const path = useShownTopic()(useCopyPath(props.topic, props.record))
  const [{ data, problem }, setLoaded] = useState<Loaded<CopyData>>({})
  useEffect(() => {
    const left = new AbortController()
    void get<CopyData>(path, left.signal).then(setLoaded)
    return () => left.abort()
  }, [path])
  if (data !== undefined) return <ProduceCopy original={data} {...props} />
  if (problem === undefined) return null
  return (
    <Dialog title="Produce a copy" action={undefined} submit={async () => {}} close={props.close}>
      <Trouble problem={problem} />
    </Dialog>
  )
}
