-- The columns header_names, header_values and header_tags of the timer t. Its trace context has the
-- tag of headers that Semel adds. The key id follows, as msgrow.Payload.Mark writes it.
nullif(array_remove(ARRAY[
    CASE WHEN t.traceparent IS NOT NULL THEN 'traceparent' END,
    CASE WHEN t.tracestate IS NOT NULL THEN 'tracestate' END,
    CASE WHEN t.key_id IS NOT NULL THEN 'semel-key-id' END
], NULL), '{}'),
nullif(array_remove(ARRAY[convert_to(t.traceparent, 'UTF8'), convert_to(t.tracestate, 'UTF8'), convert_to(t.key_id, 'UTF8')], NULL), '{}'),
nullif(repeat('+', num_nonnulls(t.traceparent, t.tracestate)) || repeat('*', num_nonnulls(t.key_id)), '')
