-- The outbox forgets its destination.

DROP TABLE semel.outbox_destination;
