// What is asked for rather than streamed, again at an interval. An answer stays while its successor is on the way, and
// goes when that fails: nothing old is kept to be shown as new.

import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { getJson, messageOf } from '../core/api';

const PATIENCE_MS = 15_000;

export interface Fetched<T> {
  data: T | undefined;
  isOfPathBefore: boolean;
  error: string | null;
  loading: boolean;
  again: () => void;
}

export function useFetched<T>(path: string | null, everyMs?: number | ((data: T | undefined) => number)): Fetched<T> {
  const query = useQuery<T>({
    queryKey: [path],
    enabled: path !== null,
    placeholderData: keepPreviousData,
    gcTime: 0,
    refetchInterval: ({ state }) => (typeof everyMs === 'function' ? everyMs(state.data) : (everyMs ?? false)),
    refetchOnWindowFocus: everyMs !== undefined, // A hidden tab does not ask.
    queryFn: ({ signal }) => getJson<T>(path ?? '', AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)])),
  });
  return {
    data: query.error ? undefined : query.data,
    isOfPathBefore: query.isPlaceholderData,
    error: query.error ? messageOf(query.error) : null,
    loading: query.isPending && path !== null,
    again: () => void query.refetch(),
  };
}
