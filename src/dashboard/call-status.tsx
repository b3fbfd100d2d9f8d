import type { CallState } from './use-call.ts';

interface Props {
  /** What the call fetches, such as 'the migrations'. */
  readonly subject: string;
  readonly state: CallState<unknown>;
}

/** Says that a call has no answer yet, or that it has failed and an earlier answer is out of date. */
export function CallStatus({ subject, state: { value, failure } }: Props) {
  if (failure === undefined) {
    return value === undefined ? <p class="quiet call-status">Loading {subject} …</p> : null;
  }
  return (
    <p class="notice bad call-status" role="alert">
      <b>
        Cannot load {subject}
        {value !== undefined && ', so the data below is out of date'}:
      </b>{' '}
      {failure}
    </p>
  );
}
