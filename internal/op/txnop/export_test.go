package txnop

var Guards = Fenced.guards
