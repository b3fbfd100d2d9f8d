import { join } from 'node:path';
import { Transcript } from '../../../test/support/raft/transcript.ts';
import { testTranscripts } from '../../../test/support/transcripts.ts';

testTranscripts(join(import.meta.dirname, 'testdata'), () => new Transcript());
