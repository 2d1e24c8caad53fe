-- The call c is or was done only because an operator has said so: the provider has not confirmed it.
-- A process of schema30 does not update done_by_operator, but its changes raise the epoch.
(c.done_by_operator AND c.entered_epoch = c.epoch) IS TRUE
