package main

var compressionModel = net{"TestNoClientSeesCompression"}

// compressionFaults lose a dictionary, or show stored bytes.
var compressionFaults = []fault{
	{
		name: "dropsdictionary", what: "A dictionary is removed while records need it.",
		edits: []edit{{`needed := ds.users[id] > 0 || `, `needed := `}},
		nets:  []net{compressionModel},
	},
	{
		name: "dropsprepared", what: "A dictionary is removed while a prepared transaction needs it.",
		edits: []edit{{` || prepared[id]`, ``}},
		nets:  []net{{"TestADictionaryStaysWhileItIsNeeded"}},
	},
	{
		name: "staledictionary", what: "A write is applied although its dictionary is gone.",
		edits: []edit{{`return id == compressed.ID{} || ds.find(id) != nil`, `return true`}},
		nets:  []net{compressionModel},
	},
}
